/**
 * Times one load on real packets, with and without its distance in turns, and prints `Turns`. Both
 * then meet the same changes in the machine's speed.
 * Usage: unshare --net --mount node turns.js <TurnsJob as JSON> <built packet-link.c> <empty folder>
 */
import { join } from "node:path";
import type { SweepFlags } from "../../../../chaos/experiments/limits/flags.ts";
import { prepareNamespaces, startPacketLink } from "./packet-link.ts";
import { withReference } from "./reference.ts";

export interface TurnsJob {
  readonly load: SweepFlags;
  readonly link: SweepFlags;
  /** On each of the two links. */
  readonly requests: number;
}

export type Turns = Record<"near" | "far", number[]>;

/** This order cancels a steady drift too. */
const ORDER = ["near", "far", "far", "near", "far", "near", "near", "far"] as const;

const [json = "", program = "", folder = ""] = process.argv.slice(2);
const { load, link, requests } = JSON.parse(json) as TurnsJob;
prepareNamespaces(folder);
const env = {
  ...process.env,
  FAULTLINE_TOXIPROXY: await startPacketLink(program, { isMoved: true }),
};
const turns: Turns = { near: [], far: [] };
await withReference(load, { env, runDir: join(folder, "run") }, async (time) => {
  const count = Math.ceil((2 * requests) / ORDER.length);
  for (const side of ORDER)
    turns[side].push(
      ...(await time({ ...load, ...(side === "far" ? link : { rtt: "0" }) }, count)),
    );
});
process.stdout.write(JSON.stringify(turns), () => process.exit(0));

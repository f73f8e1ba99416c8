/**
 * Times one load on real packets, with and without its distance in turns, and prints `Turns`. Both
 * then meet the same changes in the machine's speed.
 * Usage: unshare --net --mount node turns.js <TurnsJob as JSON> <built packet-link.c> <empty folder>
 */
import { join } from "node:path";
import { idleMsAt } from "../../../../chaos/uses/distance/measurement/calibration.ts";
import { read, type SweepFlags } from "../../../../chaos/uses/distance/question/flags.ts";
import { prepareNamespaces, startPacketLink } from "./packet-link.ts";
import { withReference } from "./reference.ts";

export interface TurnsJob {
  readonly load: SweepFlags;
  readonly link: SweepFlags;
  /** Of each kind in `Turns`. */
  readonly requests: number;
}

/** Without distance, `near` idles as `far` does on its link, and `tight` never pauses. */
export type Turns = Record<"near" | "far" | "tight", number[]>;

/** This order cancels a steady drift too. */
const ROUND = ["tight", "near", "far", "far", "near", "tight"] as const;
const ORDER = [...ROUND, ...ROUND.slice(3), ...ROUND.slice(0, 3)];

const [json = "", program = "", folder = ""] = process.argv.slice(2);
const { load, link, requests } = JSON.parse(json) as TurnsJob;
prepareNamespaces(folder);
const env = {
  ...process.env,
  FAULTLINE_TOXIPROXY: await startPacketLink(program, { isMoved: true }),
};
const turns: Turns = { near: [], far: [], tight: [] };
await withReference(load, { env, runDir: join(folder, "run") }, async (time) => {
  const count = Math.ceil((3 * requests) / ORDER.length);
  const idleMs = idleMsAt(read("rtt", link.rtt ?? "0"));
  for (const side of ORDER) {
    const flags = { ...load, ...(side === "far" ? link : { rtt: "0" }) };
    turns[side].push(...(await time(flags, count, side === "near" ? idleMs : 0)));
  }
});
process.stdout.write(JSON.stringify(turns), () => process.exit(0));

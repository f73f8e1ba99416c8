import * as v from "valibot";
import { HarnessError } from "../../harness/errors.ts";
import { wholeNumber } from "../../harness/input/quantities.ts";
import type { Micros, RunEvent } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import type { Fault, Proof } from "./fault.ts";
import { resolveHost, targetSchema } from "./target.ts";

/** Unit: bytes. */
const PAGE = 65_536;
/** Of the reference guest's 64 pages one that it does not use: what it would make of a flipped page that it does use is wrong by right. */
const UNUSED_PAGE = 60;

/** Plain data of the fault. */
export const memoryBitflipEntries = {
  fault: v.literal("memory-bitflip"),
  on: targetSchema,
  /** Of the machine's memory, from 0; 64 KiB each. */
  page: v.optional(wholeNumber(0, 65_535), UNUSED_PAGE),
};

export interface MemoryBitflipSpec {
  readonly on: string;
  readonly page: number;
}

/** Two machines in lockstep are not the same any more, and nothing but their sums can tell. */
export const memoryBitflip: Fault<MemoryBitflipSpec, "machines"> = {
  needs: ["machines"],
  summary: "flips one bit of VM memory on one host",
  effect: {
    local: "the VM's thread flips the bit between two batches of input",
    sim: "the same",
  },
  proves: "a host reported that the machines differ",
  async inject({ on, page }, rig) {
    const target = resolveHost(on, rig);
    const at = await rig.machines.flip(target, page * PAGE);
    if (at === null) {
      throw new HarnessError("BAD_SCENARIO", `${target} has no VM in memory`, {
        hint: "At Level 2, target the active host.",
      });
    }
    const alert = (): RunEvent | undefined => alertSince(at, rig);
    return {
      target,
      at,
      isSettled: () => alert() !== undefined,
      heal: () => Promise.resolve(),
      proof: () => proofOf(alert(), at),
    };
  },
};

function alertSince(at: Micros, rig: Rig): RunEvent | undefined {
  return rig.events().find((event) => {
    return event.at >= at && event.what === "alert" && event["code"] === "machines-differ";
  });
}

function proofOf(alert: RunEvent | undefined, at: Micros): Proof {
  if (alert === undefined) {
    const why = "no host detected the flip: the bit was overwritten or is not covered by a digest";
    return { hasBitten: false, why };
  }
  const span = ((alert.at - at) / 1_000).toFixed(0);
  return { hasBitten: true, why: `found after ${span} ms: ${String(alert["detail"])}` };
}

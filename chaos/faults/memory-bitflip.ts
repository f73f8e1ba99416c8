import * as v from "valibot";
import { eventsNamed, type StoredEvent } from "../../harness/record/events.ts";
import type { Micros } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { defineFault, type Proof } from "./fault.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

/** Page size in bytes. */
const PAGE = 65_536;
/**
 * One of the reference guest's 64 pages that it does not use. A flip in a used page would
 * legitimately cause wrong results.
 */
const UNUSED_PAGE = 60;

/** Makes two lockstep machines diverge in a way that only their checksums reveal. */
export const memoryBitflip = defineFault({
  name: "memory-bitflip",
  needs: ["machines"],
  summary: "flips one bit of VM memory on one host",
  effect: {
    local: "the VM's thread flips the bit between two batches of input",
    sim: "the same",
  },
  proves: "a host reported that the machines differ",
  fields: {
    on: targetSchema,
    /** Zero-based index of a 64 KiB page in the machine's memory. */
    page: v.optional(wholeNumber(0, 65_535), UNUSED_PAGE),
  },
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  async inject({ on, page }, rig) {
    const target = resolveHost(on, rig);
    const at = await rig.machines.flip(target, page * PAGE);
    if (at === null) {
      throw new HarnessError("BAD_SCENARIO", `${target} has no VM in memory`, {
        hint: "At Level 2, target the active host.",
      });
    }
    const alert = (): StoredEvent<"alert"> | undefined => alertSince(at, rig);
    return {
      target,
      at,
      isSettled: () => alert() !== undefined,
      heal: () => Promise.resolve(),
      proof: () => proofOf(alert(), at),
    };
  },
});

function alertSince(at: Micros, rig: Rig): StoredEvent<"alert"> | undefined {
  const alerts = eventsNamed(rig.events(), "alert");
  return alerts.find((event) => event.at >= at && event.code === "machines-differ");
}

function proofOf(alert: StoredEvent<"alert"> | undefined, at: Micros): Proof {
  if (alert === undefined) {
    const why = "no host detected the flip: the bit was overwritten or is not covered by a digest";
    return { hasBitten: false, why };
  }
  const span = ((alert.at - at) / 1_000).toFixed(0);
  return { hasBitten: true, why: `found after ${span} ms: ${alert.detail}` };
}

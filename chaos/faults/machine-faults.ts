/**
 * Faults of a VM on a healthy host. A machine is one host's running copy of the VM: in lockstep
 * (Level 3) each host has one. The guest is the program inside it. The faults act through the rig,
 * the harness's handle on the running cluster, and `hasBitten` means that one took effect.
 */

import * as v from "valibot";
import { eventsAfter } from "../../harness/record/event-fold.ts";
import { eventsNamed, type StoredEvent } from "../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { vmOfView } from "../../harness/vm/vm-view.ts";
import { defineFault, nothingToHeal, type Proof } from "./fault.ts";
import { createOverlaps, letGo } from "./overlaps.ts";
import { endsOf, powerCycle, returnOf } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

/** The guest's operating system crashes on a healthy host. There is nothing to heal. */
export const crashGuest = defineFault({
  name: "crash-guest",
  needs: ["machines"],
  summary: "crashes the running guest; its host stays healthy",
  effect: { local: "the guest traps at its next input", sim: "the same" },
  proves: "the host reported the trap",
  fields: {
    on: v.optional(targetSchema, "active"),
  },
  idleField: nothingToHeal,
  takesOut: "ends",
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  async inject({ on }, rig) {
    const target = resolveHost(on, rig);
    const isActive = rig.hosts().some(({ host, runs }) => host === target && runs);
    let scanned = rig.events().at(-1);
    const at = isActive ? await rig.machines.crash(target) : null;
    if (at === null) {
      throw new HarnessError("BAD_SCENARIO", `${target} is not running the VM`, {
        hint: "Target the active host.",
      });
    }
    const isTrap = (event: RunEvent): boolean =>
      event.source === `host ${target}` && event.what === "vm" && event.state === "trapped";
    let hasTrapped = false;
    const isSettled = (): boolean => {
      hasTrapped ||= eventsAfter(rig.events(), scanned).some(isTrap);
      scanned = rig.events().at(-1);
      return hasTrapped;
    };
    return {
      target,
      at,
      isSettled,
      isOneShot: true,
      heal: () => Promise.resolve(),
      proof: () =>
        isSettled()
          ? { hasBitten: true, why: `the guest trapped on ${target}` }
          : { hasBitten: false, why: "the guest has had no input to trap on" },
    };
  },
});

/**
 * Hangs the VM but not its host. Heartbeats, mirroring and links continue, so only the machines'
 * progress reveals the fault.
 */
export const pauseMachine = defineFault({
  name: "pause-machine",
  needs: ["machines"],
  summary: "hangs the VM on one host; healing resumes it, or restarts a host that withdrew",
  effect: {
    local: "the VM's thread blocks after its current batch",
    sim: "the machine finishes no input",
  },
  proves: "the VM's thread confirmed the pause",
  fields: { on: targetSchema },
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  // Without a second machine to compare with, a hung guest looks like a busy one for this long.
  unnoticedMs: 30_000,
  async inject({ on }, rig) {
    const target = resolveHost(on, rig);
    const comeBack = returnOf(target, rig);
    const vm = vmOfView(rig);
    const pauses = pausesOf(`${target} ${vm}`, rig);
    const at = await rig.machines.pause(target);
    const pause = { since: pauses[0]?.since ?? at };
    pauses.push(pause);
    const hasStood = rig.machines.isPaused(target);
    const ends = endsOf(target, rig).length;
    return {
      target,
      at,
      // A restarted host has a new machine.
      isReplaced: () => rig.alive(target) && endsOf(target, rig).length > ends,
      async heal() {
        if (!letGo(pauses, pause) || pauses.length > 0) return;
        await rig.machines.resume(target);
        // A restart would hit the other VMs. This one returns by itself after its back-off.
        if (vm !== undefined) return;
        if (hasGivenUp(target, pause.since, rig)) await powerCycle(target, rig, comeBack);
      },
      proof: () => ({
        hasBitten: hasStood,
        why: hasStood
          ? `the machine of ${target} confirmed the pause`
          : `${target} has no machine to pause`,
      }),
    };
  },
});

const pausesOf = createOverlaps<{ readonly since: Micros }>();

/** Whether the host has reported its VM as hung. It then serves no clients until it restarts. */
function hasGivenUp(host: string, since: Micros, rig: Pick<Rig, "events">): boolean {
  return eventsNamed(rig.events(), "alert").some((event) => {
    const isItsAlert = event.source === `host ${host}` && event.code === "machine-hangs";
    return isItsAlert && event.at >= since;
  });
}

/** The size of a WebAssembly memory page, in bytes. */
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
  idleField: nothingToHeal,
  targets: A_HOST,
  impairs: itsTarget,
  vm: "one",
  async inject({ on, page }, rig) {
    const target = resolveHost(on, rig);
    const at = await rig.machines.flip(target, page * PAGE);
    if (at === null) {
      throw new HarnessError("BAD_SCENARIO", `${target} has no VM in memory that allows this`, {
        hint: "It needs a WebAssembly guest. At Level 2, target the active host.",
      });
    }
    const alert = (): StoredEvent<"alert"> | undefined =>
      eventsNamed(rig.events(), "alert").find(
        (event) => event.at >= at && event.code === "machines-differ",
      );
    return {
      target,
      at,
      isSettled: () => alert() !== undefined,
      isOneShot: true,
      heal: () => Promise.resolve(),
      proof: () => proofOf(alert(), at),
    };
  },
});

function proofOf(alert: StoredEvent<"alert"> | undefined, at: Micros): Proof {
  if (alert === undefined) {
    const why = "no host detected the flip: the bit was overwritten or is not covered by a digest";
    return { hasBitten: false, why };
  }
  const span = ((alert.at - at) / 1_000).toFixed(0);
  return { hasBitten: true, why: `found after ${span} ms: ${alert.detail}` };
}

import type { Rig } from "../../harness/rig/rig.ts";
import { defineFault, type Proof } from "./fault.ts";
import { createOverlaps, letGo } from "./overlaps.ts";
import { ANY_HOST, itsTarget, resolveAnyHost, targetSchema } from "./target.ts";

/**
 * Hangs a host: its process stops, while its kernel still accepts connections and bytes and its
 * clock keeps running. After the heal, the backlog arrives at once and its timers fire late.
 */
export const pauseHost = defineFault({
  name: "pause-host",
  summary: "freezes a host with its connections open; healing resumes it",
  effect: {
    local: "SIGSTOP, then SIGCONT. The kernel still accepts bytes for the process",
    sim: "the host takes no steps, and its events queue in order",
  },
  proves: "the process stayed stopped until healed",
  fields: { on: targetSchema },
  targets: ANY_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const pauses = pausesOf(target, rig);
    const pause = {};
    const at = await rig.pause(target);
    pauses.push(pause);
    const hasStood = rig.isPaused(target);
    const heal = async (): Promise<void> => {
      if (letGo(pauses, pause) && pauses.length === 0) await rig.resume(target);
    };
    return { target, at, heal, proof: () => proofOf(target, hasStood, rig) };
  },
});

const pausesOf = createOverlaps<object>();

function proofOf(target: string, hasStood: boolean, rig: Rig): Proof {
  if (!hasStood) return { hasBitten: false, why: `${target} was not seen to pause` };
  if (rig.isPaused(target)) {
    return { hasBitten: true, why: `${target} was paused until healed` };
  }
  return rig.alive(target)
    ? { hasBitten: false, why: `${target} resumed before it was healed` }
    : { hasBitten: true, why: `${target} was paused until it was killed` };
}

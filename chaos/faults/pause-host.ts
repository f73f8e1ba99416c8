import * as v from "valibot";
import type { Rig } from "../../harness/rig/rig.ts";
import type { Fault, Proof } from "./fault.ts";
import { createOverlaps, letGo } from "./overlaps.ts";
import { resolveAnyHost, targetSchema } from "./target.ts";

export const pauseHostEntries = { fault: v.literal("pause-host"), on: targetSchema };

export interface PauseHostSpec {
  readonly on: string;
}

/**
 * Hangs a host: its process stops, while its kernel still accepts connections and bytes and its
 * clock keeps running. After the heal, the backlog arrives at once and its timers fire late.
 */
export const pauseHost: Fault<PauseHostSpec> = {
  summary: "freezes a host with its connections open; healing resumes it",
  effect: {
    local: "SIGSTOP, then SIGCONT. The kernel still accepts bytes for the process",
    sim: "the host takes no steps, and its events queue in order",
  },
  proves: "the process stayed stopped until healed",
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
};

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

/**
 * Wraps a rig, the harness's handle on a running cluster, so that Ctrl-C stops a run without racing
 * the teardown. After the abort, waits are abandoned and calls with side effects are awaited. Later
 * calls are refused unless they observe or heal.
 */

import { setImmediate } from "node:timers/promises";
import { isSimulated } from "../../harness/record/beds.ts";
import type { LiveHistory } from "../../harness/rig/client.ts";
import type { PairRig, Rig, Workload } from "../../harness/rig/rig.ts";

/** The user interrupted the run. */
export class Interrupted extends Error {
  override readonly name = "Interrupted";
}

/** @returns a rig whose calls reject with `Interrupted` once the signal is aborted */
export function interruptibleRig(rig: Rig, signal: AbortSignal): Rig {
  const wait = <T>(begin: () => Promise<T>): Promise<T> => untilAborted(begin, signal);
  const finish = async <T>(begin: () => Promise<T>): Promise<T> => {
    throwIfAborted(signal);
    const result = await begin();
    throwIfAborted(signal);
    return result;
  };
  const guardedHistory = (live: LiveHistory): LiveHistory => ({
    follow: (listener) => live.follow(listener),
    read: (reads, deadline) => wait(() => live.read(reads, deadline)),
  });
  const guarded = (workload: Workload): Workload => ({
    phase: (name) => finish(() => workload.phase(name)),
    inFlightWrites: () => workload.inFlightWrites(),
    probeReplies: () => workload.probeReplies?.() ?? 0,
    probeStatus: () => workload.probeStatus?.() ?? null,
    ...(workload.warmUpWithinMs !== undefined && { warmUpWithinMs: workload.warmUpWithinMs }),
    probeTimeoutMs: workload.probeTimeoutMs,
    slowDown: () => workload.slowDown?.(),
    crowd: (isOn) => workload.crowd?.(isOn),
    lone: (command) => workload.lone?.(command),
    commonestErrors: async () => (await workload.commonestErrors?.()) ?? "",
    stop: async () => workload.stop?.(),
    drain: (deadline) => wait(async () => workload.drain?.(deadline)),
    live: workload.live && guardedHistory(workload.live),
    finish: (...args) => wait(() => workload.finish(...args)),
  });
  const waits = isSimulated(rig.bed) ? slicedWaits(rig, signal) : rig;
  const { examine } = rig;
  const members: Readonly<Partial<Record<Refused, Call>>> = rig;
  const refusing = REFUSED.flatMap((name) => {
    const call = members[name];
    return call === undefined ? [] : [[name, (...args: never) => finish(() => call(...args))]];
  });
  return {
    ...rig,
    ...(Object.fromEntries(refusing) as Partial<Pick<Rig, Refused & keyof Rig>>),
    until: (at) => wait(() => waits.until(at)),
    waitFor: (condition, deadline) => wait(() => waits.waitFor(condition, deadline)),
    ...(examine && { examine: (asked) => wait(() => examine(asked)) }),
    // The first write may be retried for minutes. The teardown stops the clients.
    startWorkload: async (spec, onProgress) =>
      guarded(await wait(() => rig.startWorkload(spec, onProgress))),
  };
}

/** Calls that are refused after an interruption. Those that observe or heal stay allowed. */
const REFUSED = [
  "kill",
  "cutPower",
  "terminate",
  "crash",
  "start",
  "pause",
  "cut",
  "delay",
  "quiesce",
  "saveDisk",
  "replaceDisk",
  "rotDisk",
  "eraseDisk",
  "operator",
] as const satisfies readonly (keyof PairRig)[];
type Refused = (typeof REFUSED)[number];
type Call = (...args: never) => Promise<unknown>;

/** Real time that a simulation may run before it yields. */
const SLICE_MS = 50;
const STEPS_PER_CLOCK_READ = 64;

/**
 * Simulated waits are synchronous, and signals arrive only through the event loop. These waits
 * yield between steps, which does not change the course of the simulation.
 */
function slicedWaits(rig: Rig, signal: AbortSignal): Pick<Rig, "until" | "waitFor"> {
  let sliceEnd = 0;
  let steps = 0;
  const waitFor: Rig["waitFor"] = async (condition, deadline) => {
    for (;;) {
      const slice = { from: rig.now(), isOver: false };
      const isMet = await rig.waitFor(() => {
        steps += 1;
        // If simulated time is stuck, keep going so that the simulator's step limit reports it.
        slice.isOver =
          steps % STEPS_PER_CLOCK_READ === 0 &&
          rig.now() > slice.from &&
          performance.now() > sliceEnd;
        return slice.isOver || condition();
      }, deadline);
      if (!slice.isOver) return isMet;
      await setImmediate();
      throwIfAborted(signal);
      sliceEnd = performance.now() + SLICE_MS;
    }
  };
  return {
    waitFor,
    async until(at) {
      await waitFor(() => false, at);
    },
  };
}

function throwIfAborted(signal: AbortSignal): void {
  if (signal.aborted) throw new Interrupted("interrupted");
}

/** Abandons the work, and rejects with `Interrupted`, once the signal is aborted. */
export async function untilAborted<T>(begin: () => Promise<T>, signal: AbortSignal): Promise<T> {
  throwIfAborted(signal);
  let stop = (): void => undefined;
  const aborted = new Promise<never>((_resolve, reject) => {
    stop = () => reject(new Interrupted("interrupted"));
    signal.addEventListener("abort", stop, { once: true });
  });
  try {
    return await Promise.race([begin(), aborted]);
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

/**
 * A rig whose waits end when a person interrupts the run. Nothing goes on behind the back of the teardown: a wait that is left pending has
 * no consequences, what has any (starting clients, killing) is awaited to its end, and every call from then on is refused, unless it mends.
 */

import { setImmediate } from "node:timers/promises";
import type { Rig, Workload } from "../../harness/rig/rig.ts";

/** A person ended the run; nothing is wrong. */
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
  const guarded = (workload: Workload): Workload => ({
    phase: (name) => finish(() => workload.phase(name)),
    inFlightWrites: () => workload.inFlightWrites(),
    finish: (deadline) => wait(() => workload.finish(deadline)),
  });
  const waits = rig.bed === "sim" ? slicedWaits(rig, signal) : rig;
  const { brokenDisks, machines } = rig;
  return {
    ...(brokenDisks === undefined ? {} : { brokenDisks }),
    bed: rig.bed,
    topology: rig.topology,
    proxy: rig.proxy,
    now: () => rig.now(),
    until: (at) => wait(() => waits.until(at)),
    waitFor: (condition, deadline) => wait(() => waits.waitFor(condition, deadline)),
    hosts: () => rig.hosts(),
    resolve: (target) => rig.resolve(target),
    events: () => rig.events(),
    report: (what, fields) => rig.report(what, fields),
    kill: (...processes) => finish(() => rig.kill(...processes)),
    alive: (process) => rig.alive(process),
    start: (process) => finish(() => rig.start(process)),
    pause: (process) => finish(() => rig.pause(process)),
    resume: (process) => rig.resume(process),
    isPaused: (process) => rig.isPaused(process),
    cut: (links, kind, direction) => finish(() => rig.cut(links, kind, direction)),
    mend: (links) => rig.mend(links),
    stopped: (link) => rig.stopped(link),
    delay: (links, by, direction) => finish(() => rig.delay(links, by, direction)),
    undelay: (links) => rig.undelay(links),
    delayed: (link) => rig.delayed(link),
    saveDisk: (host) => finish(() => rig.saveDisk(host)),
    replaceDisk: (host, by) => finish(() => rig.replaceDisk(host, by)),
    rotDisk: (host, offsets) => finish(() => rig.rotDisk(host, offsets)),
    operator: (host, command) => finish(() => rig.operator(host, command)),
    machines: {
      flip: (host, at) => finish(() => machines.flip(host, at)),
      pause: (host) => finish(() => machines.pause(host)),
      resume: (host) => machines.resume(host),
      isPaused: (host) => machines.isPaused(host),
    },
    startWorkload: async (spec) => guarded(await finish(() => rig.startWorkload(spec))),
    quiesce: () => finish(() => rig.quiesce()),
    release: () => rig.release(),
    disks: () => rig.disks(),
    exits: () => rig.exits(),
    teardown: () => rig.teardown(),
  };
}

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

async function untilAborted<T>(begin: () => Promise<T>, signal: AbortSignal): Promise<T> {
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

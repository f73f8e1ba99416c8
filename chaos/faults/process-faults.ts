/** Faults that kill or freeze processes. */
import * as v from "valibot";
import type { Rig } from "../../harness/rig/rig.ts";
import { STORAGE } from "../../node/core/pool/contract.ts";
import { type ActiveFault, defineFault, type Proof, span } from "./fault.ts";
import { createOverlaps, letGo } from "./overlaps.ts";
import { killForGood, killProcesses, returnOf } from "./process-end.ts";
import {
  A_SERVICE,
  ANY_HOST,
  itsTarget,
  resolveAnyHost,
  resolveHost,
  resolveService,
  targetSchema,
} from "./target.ts";

/**
 * Power loss of one host: its process gets SIGKILL and its disk loses unflushed writes. The host
 * stays down.
 */
export const killHost = defineFault({
  name: "kill-host",
  summary: "kills a host, which loses unflushed data and stays down",
  effect: {
    local: "SIGKILL. The host models its own disk cache, so writes still in it are lost",
    sim: "the host stops, possibly mid-step. Its disk keeps flushed sectors and a random subset of the others",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: { on: targetSchema },
  targets: ANY_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const { at, proof } = await killProcesses([target], rig);
    killForGood(target, rig);
    return { target, at, leavesDown: target, heal: () => Promise.resolve(), proof };
  },
});

/** Power loss of one host, which then restarts on its existing disk. */
export const restartHost = defineFault({
  name: "restart-host",
  summary: "kills a host, which loses unflushed data; healing restarts it",
  effect: {
    local: "as `kill-host`, then a new process starts on the same disk",
    sim: "the same",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: {
    on: targetSchema,
    /** How long the host stays down. */
    forMs: span,
  },
  targets: ANY_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const heal = returnOf(target, rig);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal, proof };
  },
});

/** Kills a quorum service with SIGKILL. Healing restarts it on its existing store. */
export const killQuorum = defineFault({
  name: "kill-quorum",
  summary: "kills a quorum service; healing restarts it with its store",
  effect: {
    local: "SIGKILL",
    sim: "the service stops and keeps only persisted state",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: {
    on: v.optional(targetSchema, "quorum"),
  },
  targets: A_SERVICE,
  impairs: itsTarget,
  inject: async ({ on }, rig) => killUntilHealed(resolveService(on, rig), rig),
});

export const killStorage = defineFault({
  name: "kill-storage",
  summary: "cuts power to a pool's shared storage; healing restarts it with its disks",
  effect: {
    local: "SIGKILL. Writes in its disk cache are lost",
    sim: "the storage stops, and its disks lose unflushed data as in `kill-host`",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: {
    on: v.optional(v.literal(STORAGE), STORAGE),
  },
  targets: { on: ({ on }, places) => places.resolve(on) },
  impairs: itsTarget,
  inject: async ({ on }, rig) => killUntilHealed(rig.resolve(on), rig),
});

/**
 * Cluster-wide power loss: all hosts die at once and lose their disk caches. One restarts first,
 * then the others.
 */
export const cutPower = defineFault({
  name: "cut-power",
  usesDevice: true,
  summary: "cuts power to all hosts at once, then restarts one of them before the others",
  effect: {
    local: "SIGKILL of each host. A server's block device drops its unflushed writes",
    sim: "both hosts stop at the same instant, as in `kill-host`",
  },
  proves: "each process was running and ended by SIGKILL",
  fields: {
    /** The host that restarts first. A role is resolved at the time of the power loss. */
    first: v.optional(targetSchema, "random"),
    /** From the power loss to the first restart. */
    forMs: span,
    /** From the first restart to the second. */
    secondAfterMs: span,
  },
  flags: {
    first: { flag: "--first <host>", help: "first host to restart" },
    secondAfterMs: {
      flag: "--second-after <ms>",
      help: "delay before the second host",
      parse: "duration",
    },
  },
  targets: { first: ({ first }, places) => resolveHost(first, places) },
  // Each host must serve again once it restarts, which may be before the heal.
  impairs: () => [],
  async inject({ first: word, forMs, secondAfterMs }, rig) {
    const first = resolveHost(word, rig);
    const { hosts } = rig.topology;
    const returns = new Map(hosts.map((host) => [host, returnOf(host, rig)]));
    const startAll = async (names: readonly string[]): Promise<void> => {
      for (const host of names) await returns.get(host)?.();
    };
    const { at, proof } = await killProcesses(hosts, rig, rig.cutPower);
    const others = hosts.filter((host) => host !== first);
    return {
      target: `${hosts.join(" and ")}, ${first} first`,
      at,
      parts: [{ afterMs: forMs, heal: () => startAll([first]) }],
      healAfterMs: forMs + secondAfterMs,
      heal: () => startAll([first, ...others]),
      proof,
    };
  },
});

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

async function killUntilHealed(target: string, rig: Rig): Promise<ActiveFault> {
  const { at, proof } = await killProcesses([target], rig);
  return { target, at, heal: async () => void (await rig.start(target)), proof };
}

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

/**
 * Faults that kill or freeze processes. They act through the rig, the harness's handle on the
 * running cluster. A host is a node of any system, and a server is a node of an external one, such
 * as etcd. `hasBitten` means that a fault took effect.
 */
import * as v from "valibot";
import type { Rig } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { duration } from "../../harness/support/input/quantities.ts";
import { STORAGE } from "../../node/core/pool/contract.ts";
import { OUTAGE_MS } from "./column.ts";
import { type ActiveFault, defineFault, optionalSpan, type Proof, span } from "./fault.ts";
import { createOverlaps, letGo } from "./overlaps.ts";
import {
  endsOf,
  keepDown,
  killForGood,
  killProcesses,
  returnAfterReboot,
  returnOf,
} from "./process-end.ts";
import {
  A_SERVICE,
  ANY_HOST,
  itsTarget,
  PROCESSES,
  resolveAnyHost,
  resolveHost,
  resolveHosts,
  resolveProcesses,
  resolveService,
  targetSchema,
} from "./target.ts";

/**
 * Power loss of one host: its process gets SIGKILL and its disk loses unflushed writes. The host
 * stays down, unless `forMs` or the user heals the fault.
 */
export const killHost = defineFault({
  name: "kill-host",
  summary: "kills a host, which stays down unless healed; a host of the pair loses unflushed data",
  effect: {
    local: "SIGKILL. The host models its own disk cache, so writes still in it are lost",
    sim: "the host stops, possibly mid-step. Its disk keeps flushed sectors and a random subset of the others",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: { on: targetSchema },
  words: { phrase: "is killed", noun: "kill" },
  cause: () => "crash",
  takesOut: "ends",
  targets: ANY_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const { at, proof } = await killProcesses([target], rig);
    killForGood(target, rig);
    const isReplaced = (): boolean => rig.alive(target);
    const heal = (): Promise<void> => Promise.resolve();
    const restart = returnOf(target, rig);
    return { target, at, leavesDown: target, heal, restart, isReplaced, proof };
  },
});

/** A crash of one host, or of several at the same instant. They restart on their existing disks. */
export const restartHost = defineFault({
  name: "restart-host",
  summary: "kills a host, several or `all` at the same instant; healing restarts them",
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
  words: { phrase: "is killed, and will be started again", noun: "kill and restart" },
  cause: () => "crash",
  takesOut: "ends",
  targets: PROCESSES,
  impairs: itsTarget,
  disrupts: "stops",
  inject: ({ on }, rig) => killAndRestart(on, rig),
});

async function killAndRestart(on: string, rig: Rig, kill?: Rig["kill"]): Promise<ActiveFault> {
  const targets = resolveProcesses(on, rig);
  const { at, proof } = await killProcesses(targets, rig, kill);
  return { target: targets.join(", "), at, heal: keepDown(targets, rig), proof };
}

/**
 * A kill that triggers a container's restart policy. Docker treats the other faults' kills as an
 * operator's command, and restarts nothing after them.
 */
export const crashHost = defineFault({
  name: "crash-host",
  needs: ["signals"],
  summary: "crashes a server and lets its restart policy act; without one, healing restarts it",
  effect: {
    local: "SIGKILL of the main process, which Docker sees as a crash",
    sim: "not available",
  },
  proves: restartHost.proves,
  fields: restartHost.fields,
  words: { phrase: "crashes", noun: "crash" },
  cause: () => "crash",
  columns: [{ name: "crash", place: 2, title: "crashes", fields: { forMs: 1_000 }, isQuick: true }],
  takesOut: "ends",
  targets: PROCESSES,
  impairs: itsTarget,
  disrupts: "stops",
  inject: ({ on }, rig) => killAndRestart(on, rig, rig.crash),
});

/** An orderly stop, as in a deployment. No other step or heal runs until the hosts have ended. */
export const stopHost = defineFault({
  name: "stop-host",
  needs: ["signals"],
  summary: "stops a server, several or `all` with SIGTERM; healing restarts them",
  effect: {
    local: "SIGTERM to the main process, then SIGKILL if it outlasts the grace period",
    sim: "not available",
  },
  proves: "the process was running and ended. The result says whether it had to be killed",
  fields: {
    ...restartHost.fields,
    /** The default is Docker's. */
    graceMs: v.optional(duration({ min: 1, max: 600_000 }), 10_000),
    /** The hosts start together, as after a reboot. Containers then ignore `depends_on`. */
    reboot: v.optional(v.boolean()),
  },
  flags: {
    graceMs: { flag: "--grace <time>", help: "time until SIGKILL", parse: "duration" },
    reboot: { flag: "--reboot", help: "start them together, ignoring depends_on" },
  },
  words: { noun: "restart" },
  cause: () => "crash",
  columns: [
    { name: "restart", place: 1, title: "is restarted", fields: { forMs: 1_000 }, isQuick: true },
    {
      name: "reboot",
      place: 7,
      title: "services stop, and start without regard to depends_on",
      fields: { reboot: true, forMs: 1_000 },
      hitsAll: true,
      intendedOutage: "every service stops",
    },
  ],
  takesOut: "ends",
  targets: PROCESSES,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on, graceMs, reboot = false }, rig) {
    const targets = resolveProcesses(on, rig);
    const running = targets.filter((name) => rig.alive(name));
    const before = running.map((name) => endsOf(name, rig).length);
    const endOf = (name: string) => endsOf(name, rig)[before[running.indexOf(name)] ?? 0];
    const left = (): readonly string[] => running.filter((name) => endOf(name) === undefined);
    const at = await rig.terminate(...running);
    await rig.waitFor(() => left().length === 0, at + graceMs * 1_000);
    const late = left();
    if (late.length > 0) await rig.kill(...late);
    const heal = reboot ? returnAfterReboot(targets, rig) : keepDown(targets, rig);
    const outcomeOf = (name: string): string => {
      if (!running.includes(name)) return `${name} was dead before its stop`;
      const end = endOf(name);
      if (end === undefined) return `${name} is alive after its kill`;
      if (late.includes(name))
        return `${name} still ran ${graceMs} ms after SIGTERM and was killed`;
      return `${name} stopped on SIGTERM${end.status === null ? "" : ` with status ${end.status}`}`;
    };
    const proof = (): Proof => ({
      hasBitten: running.length > 0 && left().length === 0,
      why: targets.map(outcomeOf).join(", "),
    });
    return { target: targets.join(", "), at, heal, proof };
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
  words: { phrase: "is killed" },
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

function hasSecondStart({ secondAfterMs = 0 }: Readonly<Record<string, unknown>>): boolean {
  return secondAfterMs !== 0;
}

/** A heal on request starts all hosts at once. */
export function idleSecondStart(given: Readonly<Record<string, unknown>>): string | null {
  const isIdle: boolean = hasSecondStart(given) && given["forMs"] === undefined;
  return isIdle ? "`secondAfterMs` needs `forMs`" : null;
}

/**
 * Power loss: the hosts die at once and lose their disk caches. One restarts first, then the
 * others.
 */
export const cutPower = defineFault({
  name: "cut-power",
  usesDevice: true,
  summary: "cuts power to all hosts at once, or to those named; one restarts before the others",
  effect: {
    local: "SIGKILL of each host. A server's block device tears or drops its unflushed writes",
    sim: "both hosts stop at the same instant, as in `kill-host`",
  },
  proves: "each process was running and ended by SIGKILL",
  fields: {
    /** Default: `all`. */
    on: v.optional(targetSchema),
    /** The host that restarts first. A role is resolved at the time of the power loss. */
    first: v.optional(targetSchema, "random"),
    /** From the power loss to the first restart. */
    forMs: span,
    /** From the first restart to the second. */
    secondAfterMs: optionalSpan,
  },
  flags: {
    first: { flag: "--first <host>", help: "first host to restart" },
    secondAfterMs: {
      flag: "--second-after <ms>",
      help: "delay before the second host",
      parse: "duration",
    },
  },
  idleField({ on = "all", ...given }) {
    const isOneHost = on !== "all" && !String(on).includes(",");
    return isOneHost && hasSecondStart(given)
      ? "`secondAfterMs` needs several hosts"
      : idleSecondStart(given);
  },
  words: { phrase: "loses power", noun: "power loss" },
  cause: () => "power",
  columns: [
    {
      name: "power",
      place: 8,
      title: "loses power, if it has a volume",
      fields: { forMs: 1_000 },
      usesDisks: true,
      intendedOutage: "the service restarts on a simulated disk",
    },
  ],
  takesOut: "ends",
  targets: {
    first: ({ first }, places) => resolveHost(first, places),
    on: ({ on = "all" }, places) => resolveHosts(on, places),
  },
  // Each host must serve again once it restarts, which may be before the heal.
  impairs: () => [],
  async inject({ on = "all", first: word, forMs, secondAfterMs }, rig) {
    const hosts = resolveHosts(on, rig);
    const named = resolveHost(word, rig);
    const first = word === "random" && !hosts.includes(named) ? (hosts[0] ?? named) : named;
    if (!hosts.includes(first)) {
      const message = `${first} cannot restart first: the power is cut only to ${hosts.join(", ")}`;
      throw new HarnessError("BAD_SCENARIO", message, { hint: "Leave `first` out." });
    }
    const others = hosts.filter((host) => host !== first);
    const { at, proof } = await killProcesses(hosts, rig, rig.cutPower);
    const startFirst = keepDown([first], rig);
    const startOthers = keepDown(others, rig);
    const heal = async (): Promise<void> => {
      await startFirst();
      await startOthers();
    };
    return {
      target: others.length === 0 ? first : `${hosts.join(" and ")}, ${first} first`,
      at,
      parts: [{ afterMs: forMs, heal: startFirst }],
      healAfterMs: forMs + secondAfterMs,
      heal,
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
  words: { phrase: "is frozen", noun: "freeze" },
  columns: [
    { name: "freeze", place: 3, title: "is frozen", fields: { forMs: OUTAGE_MS }, isQuick: true },
  ],
  takesOut: "silences",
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
    const ends = endsOf(target, rig).length;
    const isReplaced = (): boolean => rig.alive(target) && endsOf(target, rig).length > ends;
    return { target, at, heal, isReplaced, proof: () => proofOf(target, hasStood, rig) };
  },
});

async function killUntilHealed(target: string, rig: Rig): Promise<ActiveFault> {
  const { at, proof } = await killProcesses([target], rig);
  return { target, at, heal: keepDown([target], rig), proof };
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

/**
 * The triggers that a plan's step can wait for (`when.after`), such as an election or a takeover.
 * `createCondition` turns one into a predicate on the cluster's state and events, which it reads
 * from the rig, the harness's handle on the cluster. The trigger `calm` is the end of the baseline.
 */

import { setMaxListeners } from "node:events";
import { type FSWatcher, watch } from "node:fs";
import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import { isAnnouncement } from "../../../harness/check/shared/events.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { hostedGuestOf, systemOf } from "../../../harness/systems/registry.ts";
import { isRandomRun } from "../../faults/overlaps.ts";
import type { Plan } from "../../plan/plan.ts";
import { nameOfStep, type PlanStep } from "../../plan/steps.ts";
import { isServed } from "./converge.ts";
import type { Injection } from "./injections.ts";

type When = NonNullable<PlanStep["when"]>;

export interface WaitContext {
  readonly rig: Rig;
  readonly topology: Plan["topology"];
  /** Time of the previous step or the end of the baseline. Earlier events do not count. */
  readonly since: Micros;
  /** The steps so far. */
  readonly taken: readonly Injection[];
  /** Aborted when the wait is over. */
  readonly signal?: AbortSignal;
}

/** The condition is polled, and is true once the step may be taken. */
export function createCondition(when: When, context: WaitContext): () => boolean {
  const { rig, topology, since, taken } = context;
  const saw = (matches: (event: RunEvent) => boolean): (() => boolean) =>
    watchEvents(rig, (event) => event.at >= since && matches(event));
  const step = when.step ?? taken.length;
  const last = taken.at(-1);
  // A drained host rejoins when it restarts, so `undrain` may find its work done.
  const isUndraining = last !== undefined && nameOfStep(last.step) === "undrain";
  if (isUndraining && when.after === "answered") return () => last.active.proof().hasBitten;
  if (isUndraining && when.after === "duplex" && !isRandomRun(rig)) return () => rig.isRedundant();
  // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- the system has the others
  switch (when.after) {
    case "calm":
      return () => true;
    case "injected":
      return () => step <= taken.length;
    case "healed":
      return whenHealed(taken[step - 1], rig);
    case "answered":
      return saw((event) => event.what === "operator" && event.state === "done");
    case "election":
      return saw(({ what, derived }) => what === "suspect" || derived === "waiting");
    case "recovering":
      // Only a server's restart is the start of its recovery. A host first has to boot the guest.
      return saw(
        ({ what }) =>
          what === (hostedGuestOf(topology) === undefined ? "started" : "guest-mounted"),
      );
    case "rename":
      return watchRenames(rig, context.signal);
    case "takeover":
      return saw((event) => isAnnouncement(event) || event.what === "promoted");
    case "service":
      return () => isServed(rig);
    case "redundant":
      return () => rig.isRedundant();
    case "recovered": {
      const healedAt = rig.now();
      return () => rig.isRedundant() && (rig.hasRepliedSince?.(healedAt) ?? true);
    }
    case "host-dead":
      return () => rig.hosts().some(({ alive }) => !alive);
    default: {
      const trigger = systemOf(topology).vms?.states?.triggers[when.after];
      return (
        trigger?.({ rig, spec: topology, atPercent: when.atPercent ?? 0, saw }) ?? (() => false)
      );
    }
  }
}

/** True once the fault is healed, and each process that has restarted since its injection is up. */
function whenHealed(fault: Injection | undefined, rig: Rig): () => boolean {
  if (fault === undefined) return () => false;
  const { hosts, services, others = [] } = rig.topology;
  const restartable = new Set([...hosts, ...services, ...others]);
  const ended = new Map<string, { readonly hasStarted: boolean }>();
  const follow = watchEvents(rig, ({ source, what, at, process }) => {
    const name = String(process);
    const isOwn = source === "harness" && at >= fault.at && restartable.has(name);
    if (isOwn && what === "exit") ended.set(name, { hasStarted: false });
    if (isOwn && what === "started") ended.set(name, { hasStarted: true });
    return false;
  });
  const isSilent = (name: string): boolean =>
    rig.hosts().some(({ host, derived }) => host === name && derived === null);
  return () => {
    follow();
    return (
      fault.isHealed &&
      [...ended].every(
        ([name, { hasStarted }]) => !rig.alive(name) || (hasStarted && !isSilent(name)),
      )
    );
  };
}

/**
 * True once a file in a node's folder has been renamed or removed, as at the end of a snapshot or a
 * compaction. No call may block, because the disk may be stalled.
 */
function watchRenames({ node, topology }: Rig, signal: AbortSignal | undefined): () => boolean {
  let isSeen = false;
  // Each folder has a watcher, which listens to the signal.
  if (signal !== undefined) setMaxListeners(0, signal);
  const follow = (folder: string): FSWatcher =>
    watch(folder, { signal, persistent: false }, (kind, name) => {
      if (kind !== "rename" || name === null) return;
      lstat(join(folder, name)).catch(() => {
        isSeen = true;
      });
    }).on("error", () => undefined);
  const followTree = async (folder: string): Promise<void> => {
    const entries = await readdir(folder, { withFileTypes: true });
    if (signal?.aborted === true) return;
    follow(folder);
    for (const it of entries) if (it.isDirectory()) await followTree(join(folder, it.name));
  };
  // A folder that cannot be watched gives no event.
  for (const host of node === undefined ? [] : topology.hosts)
    followTree(node?.(host).dir ?? "").catch(() => undefined);
  return () => isSeen;
}

/** Looks at each event once. */
function watchEvents(rig: Rig, matches: (event: RunEvent) => boolean): () => boolean {
  let looked = 0;
  let isSeen = false;
  return () => {
    const events = rig.events();
    for (; !isSeen && looked < events.length; looked += 1) {
      const event = events[looked];
      if (event !== undefined && matches(event)) isSeen = true;
    }
    return isSeen;
  };
}

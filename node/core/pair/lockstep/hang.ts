/**
 * Detects a hung machine on the active host, and a standby that is too slow for lockstep (LS22).
 */

import { mark } from "../../vm/host.ts";
import { backOff } from "../session/close.ts";
import { leaveLockstep } from "../session/end-lockstep.ts";
import { stopVm } from "../session/stop-vm.ts";
import { alert, isHalted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";

/** Unit: milliseconds. */
const HANG_MAX = 1_000;
/** The limit without a standby to compare with. A takeover can inherit thousands of entries. */
const HANG_STANDALONE_MAX = 5_000;
/** Far more than one batch of input needs. */
const RUN_MAX = 30_000;
/** The limit doubles, since a guest's boot may really take longer. */
const waitOf = (hung: number): number => HANG_STANDALONE_MAX * 2 ** hung;

/**
 * Stops a hung machine so that the peer can take over. `counted` is the time since the last tick,
 * or 0 after a late one.
 */
export function watchMachine(host: HostState, counted: number): void {
  const { vm, machineStill } = host;
  const limit = vm.kind === "running" ? limitOf(vm, machineStill.hung) : null;
  const exec = vm.kind === "running" ? vm.exec : 0;
  if (limit === null || machineStill.exec !== exec) {
    // Keep the count while the next machine boots.
    const hung = vm.kind === "running" && limit?.of !== "begin" ? 0 : machineStill.hung;
    host.machineStill = { exec: limit === null ? 0 : exec, for: 0, hung };
    return;
  }
  machineStill.for += counted;
  if (machineStill.for < limit.max) return;
  const detail = `the machine hangs after entry ${exec}; ${limit.why}`;
  alert(host, "machine-hangs", detail);
  const isFirst = limit.of === "begin" && machineStill.hung === 0;
  host.machineStill = { exec: 0, for: 0, hung: limit.of === "begin" ? machineStill.hung + 1 : 0 };
  stopVm(host, "its machine hangs");
  // Reboot here once. A second hang points to this host, so the peer gets its turn.
  if (!isFirst) backOff(host, "machine-hangs");
}

interface Limit {
  readonly of: "overtaken" | "begin" | "run";
  /** Unit: milliseconds. */
  readonly max: number;
  readonly why: string;
}

/** How long the machine may make no progress. Null: it is idle, or the standby is stuck too. */
function limitOf(vm: RunningVm, hung: number): Limit | null {
  const { lock, isBusy, exec, inheritedTo, last } = vm;
  // The standby has finished the whole batch that is still running here.
  if (lock !== null && lock.exec > exec && lock.exec >= last)
    return { of: "overtaken", max: HANG_MAX, why: "the standby's machine continued" };
  const isStandalone = lock === null || lock.phase === "freezing";
  if (!isStandalone || !isBusy) return null;
  // The machine has not finished its boot or its inherited entries.
  return exec === 0 || exec < inheritedTo
    ? { of: "begin", max: waitOf(hung), why: "it has made no progress on this host" }
    : { of: "run", max: RUN_MAX, why: "one batch exceeded the time limit" };
}

/** Unit: milliseconds. */
const SLOW_MAX = 500;

/** Drops a standby whose machine delays writes or output. Lag on reads is bounded by the log. */
export function watchStandby(host: HostState, counted: number): void {
  const { vm, mirror, config } = host;
  if (vm.kind !== "running" || vm.lock?.phase !== "on") return;
  const { lock } = vm;
  const isWaiting = mirror.unacked.length > 0 || vm.held.length > 0;
  // A mismatch halts the standby on purpose, and the operator may still choose its memory.
  const lag = lock.countLag(isWaiting && !isHalted(host) ? vm.exec : null, counted);
  // Allow for a short stall of the link.
  if (lag < Math.max(SLOW_MAX, 2 * config.timing.silence)) return;
  mark(host, "standby-slow");
  leaveLockstep(host, "the standby's machine cannot keep up");
}

/**
 * Watchdogs for a hung or slow machine, which is one host's instance of the VM. The active host
 * runs them on each tick. `watchMachine` stops its own machine if that hangs, so that the peer can
 * take over. `watchStandby` ends lockstep if the standby's machine is too slow, and keeps mirroring
 * the disk (rule LS22).
 *
 * Progress is the number of the last input log entry that a machine has executed (`exec`). Rule
 * numbers refer to docs/internals/protocol.
 */

import { markCoverage } from "../../vm/host.ts";
import { backOff } from "../session/close.ts";
import { leaveLockstep } from "../session/end-lockstep.ts";
import { stopVm } from "../session/stop-vm.ts";
import { alert, isHalted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";

/** Milliseconds that the machine may take for a batch that the standby has finished. */
const HANG_MAX = 1_000;
/** The limit without a standby to compare with. A takeover can inherit thousands of entries. */
const HANG_STANDALONE_MAX = 5_000;
/** Far more than one batch of input needs. */
const BATCH_MAX = 30_000;
/** The limit doubles, since a guest's boot may really take longer. */
const bootLimitAfter = (hungBoots: number): number => HANG_STANDALONE_MAX * 2 ** hungBoots;

/**
 * Stops a hung machine so that the peer can take over. `elapsed` is the time since the last tick,
 * or 0 after a late one.
 */
export function watchMachine(host: HostState, elapsed: number): void {
  const { vm, machineStall } = host;
  const limit = vm.kind === "running" ? limitOf(vm, machineStall.hungBoots) : null;
  const exec = vm.kind === "running" ? vm.exec : 0;
  if (limit === null || machineStall.exec !== exec) {
    // Keep the count while the next machine boots.
    const hungBoots = vm.kind === "running" && limit?.kind !== "boot" ? 0 : machineStall.hungBoots;
    host.machineStall = { exec: limit === null ? 0 : exec, duration: 0, hungBoots };
    return;
  }
  machineStall.duration += elapsed;
  if (machineStall.duration < limit.max) return;
  const detail = `the machine hangs after entry ${exec}; ${limit.why}`;
  alert(host, "machine-hangs", detail);
  const isFirst = limit.kind === "boot" && machineStall.hungBoots === 0;
  host.machineStall = {
    exec: 0,
    duration: 0,
    hungBoots: limit.kind === "boot" ? machineStall.hungBoots + 1 : 0,
  };
  stopVm(host, "its machine hangs");
  // Reboot here once. A second hang points to this host, so the peer gets its turn.
  if (!isFirst) backOff(host, "machine-hangs");
}

interface Limit {
  readonly kind: "overtaken" | "boot" | "batch";
  /** Unit: milliseconds. */
  readonly max: number;
  readonly why: string;
}

/** How long the machine may make no progress. Null: it is idle, or the standby is stuck too. */
function limitOf(vm: RunningVm, hungBoots: number): Limit | null {
  const { lockstep, isBusy, exec, inheritedTo, last } = vm;
  // The standby has finished the whole batch that is still running here.
  if (lockstep !== null && lockstep.exec > exec && lockstep.exec >= last)
    return { kind: "overtaken", max: HANG_MAX, why: "the standby's machine continued" };
  const isStandalone = lockstep === null || lockstep.phase === "freezing";
  if (!isStandalone || !isBusy) return null;
  // The machine has not finished its boot or its inherited entries.
  return exec === 0 || exec < inheritedTo
    ? { kind: "boot", max: bootLimitAfter(hungBoots), why: "it has made no progress on this host" }
    : { kind: "batch", max: BATCH_MAX, why: "one batch exceeded the time limit" };
}

/** Milliseconds that the standby's machine may delay a write or a reply. */
const SLOW_MAX = 500;

/** Drops a standby whose machine delays writes or output. Lag on reads is bounded by the log. */
export function watchStandby(host: HostState, elapsed: number): void {
  const { vm, mirror, config } = host;
  if (vm.kind !== "running" || vm.lockstep?.phase !== "on") return;
  const { lockstep } = vm;
  const isWaiting = mirror.unacked.length > 0 || vm.held.length > 0;
  // A mismatch halts the standby on purpose, and the operator may still choose its memory.
  const lag = lockstep.countLag(isWaiting && !isHalted(host) ? vm.exec : null, elapsed);
  // Allow for a short stall of the link.
  if (lag < Math.max(SLOW_MAX, 2 * config.timing.silence)) return;
  markCoverage(host, "standby-slow");
  leaveLockstep(host, "the standby's machine cannot keep up");
}

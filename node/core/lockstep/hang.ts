/**
 * One machine of two cannot keep up with the other one. The runner's hangs and the standby's does not: it is not the guest, but this host that is sick (section 8 of the
 * protocol). The standby's is slow: what waits for it is worth more than Level 3 (LS22).
 */
import { isStopped, mark, note } from "../host/context.ts";
import type { HostState } from "../host/state.ts";
import { stopVm } from "../host/vm.ts";
import type { RunningVm } from "../host/vm-state.ts";
import { rest } from "../pair/close.ts";
import { leaveLockstep } from "./end.ts";

/** Unit: milliseconds. */
const HANG_MAX = 1_000;
/** As long as nothing shows that another machine could do it faster: thousands of entries may be waiting when it takes over. */
const HANG_ALONE_MAX = 5_000;
/** Far more than a guest takes for what one turn of the host's loop brings. */
const RUN_MAX = 30_000;
/** The first run of a guest may take longer than that. */
const waitOf = (hung: number): number => HANG_ALONE_MAX * 2 ** hung;

/**
 * The peer, which has every entry that caused anything, goes on from memory, or boots the VM.
 *
 * @param counted time since the last tick, 0 after a late one: a process that stood still accuses nobody, not even itself
 */
export function watchMachine(host: HostState, counted: number): void {
  const { vm, machineStill } = host;
  const limit = vm.kind === "running" ? limitOf(vm, machineStill.hung) : null;
  const exec = vm.kind === "running" ? vm.exec : 0;
  if (limit === null || machineStill.exec !== exec) {
    // While the next one boots nothing is known of it.
    const hung = vm.kind === "running" && limit?.of !== "begin" ? 0 : machineStill.hung;
    host.machineStill = { exec: limit === null ? 0 : exec, for: 0, hung };
    return;
  }
  machineStill.for += counted;
  if (machineStill.for < limit.max) return;
  const detail = `the machine hangs after entry ${exec}; ${limit.why}`;
  note(host, { what: "alert", code: "machine-hangs", detail });
  const isFirst = limit.of === "begin" && machineStill.hung === 0;
  host.machineStill = { exec: 0, for: 0, hung: limit.of === "begin" ? machineStill.hung + 1 : 0 };
  stopVm(host, "its machine hangs");
  // Nobody else has the VM: it boots here, in a new machine. Where that one hangs too it may be this host that is sick, and a peer could boot it.
  if (!isFirst) rest(host, "machine-hangs");
}

interface Limit {
  readonly of: "overtaken" | "begin" | "run";
  /** Unit: milliseconds. */
  readonly max: number;
  readonly why: string;
}

/** How long the machine may stand still as things are; null: for as long as it likes, for it has nothing to do, or the standby's stands where it does. */
function limitOf(vm: RunningVm, hung: number): Limit | null {
  const { lock, isBusy, exec, inheritedTo, last } = vm;
  // The run under way, whole: the standby's runs are shorter, and each tells when it ends.
  if (lock !== null && lock.exec > exec && lock.exec >= last)
    return { of: "overtaken", max: HANG_MAX, why: "the standby's machine continued" };
  const isAlone = lock === null || lock.phase === "freezing";
  if (!isAlone || !isBusy) return null;
  // It hung before its runner was lost, who would have left it a moment later, or in the first run after its boot.
  return exec === 0 || exec < inheritedTo
    ? { of: "begin", max: waitOf(hung), why: "it has made no progress on this host" }
    : { of: "run", max: RUN_MAX, why: "one batch exceeded the time limit" };
}

/** Unit: milliseconds. */
const SLOW_MAX = 500;

/**
 * Writes, and outputs behind them, wait for an entry that this machine has executed and the standby's has not. Reads wait for nothing; their lag is bounded by the log.
 *
 * @param counted as for `watchMachine`
 */
export function watchStandby(host: HostState, counted: number): void {
  const { vm, mirror, config } = host;
  if (vm.kind !== "running" || vm.lock?.phase !== "on") return;
  const { lock } = vm;
  const isWaiting = mirror.unacked.length > 0 || vm.held.length > 0;
  // A mismatch halts the standby on purpose, and the operator may still choose its memory.
  if (isStopped(host) || !isWaiting || lock.exec >= vm.exec) {
    lock.lag = null;
    return;
  }
  if (lock.lag === null || lock.exec >= lock.lag.entry) {
    lock.lag = { entry: vm.exec, for: 0 };
    return;
  }
  lock.lag.for += counted;
  // A link that holds everything back for a moment is not the machine.
  if (lock.lag.for < Math.max(SLOW_MAX, 2 * config.timing.silence)) return;
  mark(host, "standby-slow");
  leaveLockstep(host, "the standby's machine cannot keep up");
}

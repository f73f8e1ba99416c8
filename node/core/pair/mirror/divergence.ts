/**
 * The first response when the two machines (each host's instance of the VM) of a lockstep pair
 * differ in their state or their writes. The active host calls `sendMismatch`. The `mismatch`
 * policy then decides: either the active machine continues, or both hosts `halt` until an operator
 * chooses one.
 */

import { endMove } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { isLockstepOn } from "../state/active-lockstep.ts";
import { persistBothSlots } from "../state/commits.ts";
import { isHalted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { RunningVm } from "../state/vm.ts";

/**
 * Tells the standby first, so that it never takes over from diverged memory. Returns whether both
 * machines halt.
 */
export function sendMismatch(host: HostState, vm: RunningVm, where: string): boolean {
  const { session, config } = host;
  // While it is still joining the lockstep, the standby's machine has no effect.
  const couldStandbyTakeOver = isLockstepOn(vm) && host.pageNext.right !== "sole";
  const isStop = config.mismatch === "stop" && couldStandbyTakeOver;
  if (couldStandbyTakeOver) host.mismatch.markCopyUnverified();
  vm.lockstep?.comparison.diverged(where);
  if (session.kind === "open") sendStream(host, session, { kind: "mismatch", where, isStop });
  if (isStop) halt(host);
  return isStop;
}

/**
 * Persists the halt in both slots of the host's metadata, so that a restarted host does not boot.
 */
export function halt(host: HostState): void {
  if (isHalted(host)) return;
  endMove(host, "the machines differ: choose one first");
  host.mismatch.setFirstRestarted(null);
  const hold = { kind: "mismatch", wallMs: null } as const;
  persistBothSlots(host, { ...host.pageNext, hold }, { kind: "nothing" });
}

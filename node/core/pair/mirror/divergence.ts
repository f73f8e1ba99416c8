/** The first response when the standby's machine or its writes differ from the active host's. */

import { endMove } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import { persistTwice } from "../state/commits.ts";
import { isHalted } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { isLockstepOn } from "../state/lockstep.ts";
import type { RunningVm } from "../state/vm.ts";

/**
 * Tells the standby first, so that it never takes over from diverged memory. Returns whether both
 * machines halt.
 */
export function sendMismatch(host: HostState, vm: RunningVm, where: string): boolean {
  const { session, config } = host;
  // During a join the standby's machine has no effect yet.
  const isCounting = isLockstepOn(vm) && host.pageNext.right !== "sole";
  const isStop = config.mismatch === "stop" && isCounting;
  if (isCounting) host.mismatch.markCopyUnverified();
  vm.lock?.comparison.diverged(where);
  if (session.kind === "open") sendStream(host, session, { kind: "mismatch", where, isStop });
  if (isStop) halt(host);
  return isStop;
}

/** The halt is persisted in both slots, so that a restarted host does not boot. */
export function halt(host: HostState): void {
  if (isHalted(host)) return;
  endMove(host, "the machines differ: choose one first");
  host.mismatch.blameRestart(null);
  const hold = { kind: "mismatch", wallMs: null } as const;
  persistTwice(host, { ...host.pageNext, hold }, { kind: "nothing" });
}

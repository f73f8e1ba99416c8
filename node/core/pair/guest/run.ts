/**
 * Runs the VM on the active host. After every event, `feedInput` gives the machine (this host's
 * instance of the VM) its next batch of input if this host may serve. `releaseOutput` sends the
 * replies whose writes are durable on both hosts. `machineResult` handles each finished batch.
 *
 * Input is a log of numbered entries. After a takeover in lockstep, the entries that the former
 * active host logged are inherited, and run first. Rule numbers refer to docs/internals/protocol.
 */

import type { VmBoot } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import type { MachineResult } from "../../machine/entry.ts";
import { markCoverage } from "../../vm/host.ts";
import { appendEntries, nextInput, runEntries, setSuspended } from "../../vm/input.ts";
import { releaseOutputs } from "../../vm/output.ts";
import { announceIfDue, endUnlisted, noteEnded } from "../../vm/sessions.ts";
import {
  acknowledgeReplicated,
  digestIfDue,
  logEntries,
  mustWaitForStandby,
  noteResult,
} from "../lockstep/active.ts";
import { isCopyUnverified } from "../lockstep/mismatch.ts";
import { EPOCHS_MAX, onWrites, WRITES_MAX } from "../mirror/mirror.ts";
import { mustPauseInput } from "../resync/source.ts";
import { backOff } from "../session/close.ts";
import { mayAcceptInput } from "../session/heartbeats.ts";
import { stopVm } from "../session/stop-vm.ts";
import { isLockstepOn, releasableTo } from "../state/active-lockstep.ts";
import { alert, isHalted, isStandalone, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { RunningVm } from "../state/vm.ts";
import { showWrites } from "./reads.ts";

export function startRunning(host: HostState, vmBoot: VmBoot): void {
  host.vm = new RunningVm(host, vmBoot);
  note(host, { what: "vm", state: "ready", boot: vmBoot.id, why: "booted" });
}

/** Feeds input to the machine if this host may serve. One batch runs at a time. */
export function feedInput(host: HostState): void {
  const { vm, mirror } = host;
  if (vm.kind !== "running") return;
  setSuspended(host, vm, !mayAcceptInput(host, host.now));
  if (vm.isBusy || vm.isSuspended || host.isMoreDue) return;
  // Back-pressure also applies to a guest that never flushes.
  const isFull = mirror.lastWrite - mirror.completed >= WRITES_MAX;
  if (isFull || mirror.flushes - mirror.completedFlush >= EPOCHS_MAX) {
    markCoverage(host, "epochs-full");
    return;
  }
  if (vm.backlog.length > 0) {
    runEntries(host, vm, vm.backlog);
    vm.backlog = [];
    return;
  }
  if (isMoving(host, vm) || mustWaitForStandby(host, vm) || isCopyUnverified(host)) return;
  if (mustPauseInput(host)) return;
  const payloads = nextInput(host, vm);
  if (payloads.length === 0) return;
  invariant(mayAcceptInput(host, host.now), "input is taken in only with the right to it");
  const entries = appendEntries(host, vm, [...payloads, ...digestIfDue(host, vm)]);
  logEntries(host, vm, entries);
  runEntries(host, vm, entries);
}

/** Input stops because the VM is about to move. */
function isMoving(host: HostState, vm: RunningVm): boolean {
  const { handover } = host.move;
  if (handover === null || vm.last === 0) return false;
  return !handover.isLive || isLockstepOn(vm);
}

export function machineResult(host: HostState, boot: VmBoot, result: MachineResult): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.vmBoot.id !== boot.id) return;
  vm.isBusy = false;
  vm.isStarting = result.isStarting === true;
  vm.timerAt = result.timerAt;
  const hasFinishedInherited = vm.exec < vm.inheritedTo && result.exec >= vm.inheritedTo;
  vm.exec = result.exec;
  showWrites(vm, result.writes);
  onWrites(host, result);
  vm.held.push(...result.outputs);
  noteResult(host, vm, result);
  noteEnded(vm, result.ended);
  if (hasFinishedInherited) endUnlisted(host, vm);
  if (result.bootLine !== undefined)
    note(host, { what: "console", boot: boot.id, line: result.bootLine });
  if (result.trap !== null) {
    note(host, { what: "vm", state: "trapped", boot: vm.vmBoot.id, why: result.trap.why });
    alert(host, "guest-trapped", `entry ${result.trap.at}: ${result.trap.why}`);
    const isInherited = isStandalone(host) && result.trap.at <= vm.inheritedTo;
    stopVm(host, "the guest trapped");
    // An inherited entry would trap on either host, so reboot without a back-off.
    if (!isInherited) backOff(host, "guest-trapped");
    return;
  }
  announceIfDue(host, vm);
}

/**
 * Releases output once the flushes before it are complete (rule P3). In lockstep the standby must
 * also have the input that caused it (rule LS6). The lease is not checked again.
 */
export function releaseOutput(host: HostState): void {
  const { vm, mirror } = host;
  if (vm.kind !== "running" || isHalted(host)) return;
  // Acknowledge first, or a switch could repeat an answered request after a failover.
  acknowledgeReplicated(host, vm);
  releaseOutputs(host, vm, mirror.completedFlush, releasableTo(vm, host.config.release));
}

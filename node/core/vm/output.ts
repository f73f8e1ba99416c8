/**
 * Output commit: the VM's replies are held until the disk flushes that precede them are complete.
 * The host calls `releaseOutputs` when a flush completes or the standby confirms log entries, and
 * `acknowledge` once the switch may free the client's bytes.
 */

import { invariant } from "../invariant.ts";
import type { MachineOutput, ReceiveMark } from "../machine/entry.ts";
import type { VmHost } from "./host.ts";
import { sendOutput, sendReceiveAck } from "./sessions.ts";
import type { Vm } from "./state.ts";

/**
 * Sends held output in order. An output needs its preceding flush (`barrier`) to be at most
 * `flushed`, and the input log entry that caused it to be at most `known`.
 */
export function releaseOutputs(host: VmHost, vm: Vm, flushed: number, known: number): void {
  const firstBlocked = vm.held.findIndex(
    ({ barrier, cause }) => barrier > flushed || cause > known,
  );
  const releasable = firstBlocked === -1 ? vm.held : vm.held.slice(0, firstBlocked);
  if (releasable.length > 0) {
    vm.held = firstBlocked === -1 ? [] : vm.held.slice(firstBlocked);
    for (const output of releasable) releaseOne(host, vm, output);
  }
  pruneAcceptanceTimes(vm);
}

function releaseOne(host: VmHost, vm: Vm, output: MachineOutput): void {
  const acceptedAt = vm.acceptedAt.get(output.cause) ?? vm.tookOverAt;
  invariant(acceptedAt !== null, "an output's cause was taken in");
  const unacked = vm.sent.get(output.session) ?? [];
  unacked.push(output);
  vm.sent.set(output.session, unacked);
  sendOutput(host, vm, output, acceptedAt);
}

/** Acceptance times are kept for log entries that may still cause an output. */
function pruneAcceptanceTimes(vm: Vm): void {
  const oldest = vm.held[0]?.cause ?? (vm.isBusy ? null : vm.last + 1);
  for (const entry of vm.acceptedAt.keys()) {
    if (oldest === null || entry >= oldest) break;
    vm.acceptedAt.delete(entry);
  }
}

export function acknowledge(host: VmHost, vm: Vm, marks: readonly ReceiveMark[]): void {
  for (const { session, position } of marks) {
    vm.ackedInput.set(session, position);
    sendReceiveAck(host, vm, session, position);
  }
}

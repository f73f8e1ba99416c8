/** Releases the VM's output and its acknowledgements of client bytes. */

import { invariant } from "../invariant.ts";
import type { MachineOutput, ReceiveMark } from "../machine/entry.ts";
import type { VmHost } from "./host.ts";
import { sendOutput, sendReceiveAck } from "./sessions.ts";
import type { Vm } from "./state.ts";

/**
 * Sends held output, in order, whose flush is at most `flushed` and whose cause at most `known`.
 */
export function releaseOutputs(host: VmHost, vm: Vm, flushed: number, known: number): void {
  const stop = vm.held.findIndex(({ barrier, cause }) => barrier > flushed || cause > known);
  const free = stop === -1 ? vm.held : vm.held.slice(0, stop);
  if (free.length > 0) {
    vm.held = stop === -1 ? [] : vm.held.slice(stop);
    for (const output of free) releaseOne(host, vm, output);
  }
  forgetIntakes(vm);
}

function releaseOne(host: VmHost, vm: Vm, output: MachineOutput): void {
  const intakeAt = vm.intakeAt.get(output.cause) ?? vm.tookOverAt;
  invariant(intakeAt !== null, "an output's cause was taken in");
  const kept = vm.sent.get(output.session) ?? [];
  kept.push(output);
  vm.sent.set(output.session, kept);
  sendOutput(host, vm, output, intakeAt);
}

/** Intake times are kept for entries that may still be the cause of an output. */
function forgetIntakes(vm: Vm): void {
  const oldest = vm.held[0]?.cause ?? (vm.isBusy ? null : vm.last + 1);
  for (const entry of vm.intakeAt.keys()) {
    if (oldest === null || entry >= oldest) break;
    vm.intakeAt.delete(entry);
  }
}

export function acknowledge(host: VmHost, vm: Vm, marks: readonly ReceiveMark[]): void {
  for (const { session, position } of marks) {
    vm.racked.set(session, position);
    sendReceiveAck(host, vm, session, position);
  }
}

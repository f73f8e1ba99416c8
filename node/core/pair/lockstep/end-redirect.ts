/**
 * Ends a redirect, in which the VM runs on one host and uses the other's disk because its own has
 * failed. Once that disk is repaired, the VM migrates to the host that has the data. That host
 * joins as for lockstep (join.ts), and takes over from memory the moment it has caught up. Lockstep
 * means that both hosts execute the same input, and the shadow is the peer's instance of the VM.
 */

import { closeSession } from "../session/close.ts";
import { emit, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { takeOverFromMemory } from "./takeover.ts";

/** Every write is durable at the peer, so a lost `lockstep` frame only costs a reboot there. */
export function passRedirected(host: HostState, vm: RunningVm): void {
  host.lease.surrender();
  host.move.passed(vm.vmBoot, host.now);
  host.vm = { kind: "none" };
  emit(host, { kind: "machine-stop" });
  note(host, { what: "lockstep", state: "passed", entry: vm.last, why: "the disk is repaired" });
  closeSession(host, "the redirect has ended");
}

export function onRedirected(host: HostState, session: OpenSession): void {
  const { shadow } = host;
  if (session.verdict.kind !== "redirect" || shadow?.phase !== "on") return;
  host.lease.endPromise(host.now);
  closeSession(host, "the redirect has ended");
  takeOverFromMemory(host);
  note(host, {
    what: "lockstep",
    state: "took",
    entry: shadow.vm.last,
    why: "the peer's disk is repaired",
  });
}

/**
 * Migrates a redirected VM to the host whose disk it uses, once its own host's disk is repaired.
 * The peer joins as for lockstep and takes over from memory the moment it has caught up.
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

/**
 * Stops the VM on this host, and tells the network switches to send it no more clients. Any module
 * may call `stopVm` when this host may no longer serve or its instance of the VM has failed.
 */

import { markCoverage } from "../../vm/host.ts";
import { withdraw } from "../../vm/sessions.ts";
import { commit } from "../state/commits.ts";
import { alert, emit, isDetached, isRedirected, isStandalone, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { closeSession, reopenSession } from "./close.ts";

/** Drops the VM with its unreleased output. `isLost`: its acknowledged writes are discarded too. */
export function stopVm(host: HostState, why: string, isLost = false): void {
  const { vm } = host;
  if (vm.kind === "none") return;
  emit(host, { kind: "machine-stop" });
  if (vm.kind === "running") withdraw(host, vm, isLost);
  // Writes in flight may be on only one disk. Mark them dirty and restart the resync.
  if (isStandalone(host) && host.session.kind === "open" && host.session.resync !== null) {
    const open = [...host.mirror.unacked, ...host.writer.queued];
    if (open.length > 0) commit(host, host.dirty.addWrites(open), { kind: "clear" });
    closeSession(host, `the VM stopped: ${why}`);
  }
  // The peer does not boot while this session says that the VM uses its disk.
  if (isDetached(host) && isRedirected(host)) reopenSession(host, `the VM stopped: ${why}`);
  host.vm = { kind: "none" };
  host.writer.dropQueued();
  host.mirror.vmStopped();
  note(host, { what: "vm", state: "stopped", boot: vm.vmBoot.id, why });
}

/** Stops a VM that would otherwise wait for ever, or read stale data (rule P39). */
export function stopWithoutCopy(host: HostState, why: string): void {
  markCoverage(host, "no-good-copy");
  alert(host, "no-good-copy", `the VM was stopped: ${why}`);
  stopVm(host, why);
}

/**
 * Takes a failed disk back. The host probes it, moves a redirected VM to the peer, and loads the
 * disk as at a start. The handshake then chooses a delta or a full resync.
 */
import type { Milliseconds } from "../../units.ts";
import { peerIncompatibility } from "../lockstep/join.ts";
import { closeSession } from "../session/close.ts";
import { dropShadow } from "../session/end-lockstep.ts";
import { stopVm } from "../session/stop-vm.ts";
import { emit, isRedirected } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

/** A redirected VM that cannot migrate within this time reboots on the peer instead. */
const MIGRATE_MAX: Milliseconds = 10_000;

export function retryDisk(host: HostState): void {
  const { probation } = host.disk;
  if (probation.busySince !== null) return;
  if (probation.passedAt === null || mayMigrate(host, host.now - probation.passedAt)) {
    probation.probing(host.now);
    emit(host, { kind: "probe-disk" });
    return;
  }
  const why = "the disk is being reloaded";
  stopVm(host, why);
  dropShadow(host, why);
  closeSession(host, why);
  probation.reloading(host.now);
  emit(host, { kind: "reload-disk" });
}

/** Without a session the VM is suspended, so the wait for a redirect is short. */
function mayMigrate(host: HostState, waited: Milliseconds): boolean {
  if (host.vm.kind !== "running" || host.page.right === "sole") return false;
  if (!isRedirected(host)) return waited < host.config.timing.stepTimeout;
  return peerIncompatibility(host) === null && waited < MIGRATE_MAX;
}

export function diskProbed(host: HostState, error: string | null): void {
  const { probation } = host.disk;
  const isFast = host.now - (probation.busySince ?? host.now) < host.policy.slowDiskMs;
  // A slow disk is better than none when no other copy can serve.
  const isNeeded = host.page.right === "sole" || host.page.right === "elected";
  probation.probed(error === null && (isFast || isNeeded), host.now);
}

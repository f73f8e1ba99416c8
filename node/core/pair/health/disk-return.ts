/**
 * Returns a failed disk to service. While the disk is out, each round of health checks calls
 * `retryDisk`, which sends one probe. After enough good probes the host reloads the disk as at a
 * start, and the next handshake chooses a partial or a full resync.
 *
 * A VM may still be running here on the peer's disk, which is called redirected. A machine that
 * reads its disk keeps running through the reload and the resync. The reload would stop any other,
 * so that first gets time to migrate to the peer.
 */
import type { Milliseconds } from "../../units.ts";
import { peerIncompatibility } from "../lockstep/join.ts";
import { closeSession } from "../session/close.ts";
import { dropShadow } from "../session/end-lockstep.ts";
import { stopVm } from "../session/stop-vm.ts";
import { emit, isDetached, isRedirected } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

/** A redirected VM that cannot migrate within this time reboots on the peer instead. */
const MIGRATION_TIMEOUT: Milliseconds = 10_000;

export function retryDisk(host: HostState): void {
  const { probation } = host.disk;
  if (probation.busySince !== null) return;
  if (probation.passedAt === null || isMigrationPossible(host, host.now - probation.passedAt)) {
    probation.probing(host.now);
    emit(host, { kind: "probe-disk" });
    return;
  }
  // Only a redirect proves that the peer is standalone. Otherwise this disk may be needed to boot.
  if (!isDetached(host) || !isRedirected(host)) {
    const why = "the disk is being reloaded";
    stopVm(host, why);
    dropShadow(host, why);
    closeSession(host, why);
  }
  probation.reloading(host.now);
  emit(host, { kind: "reload-disk" });
}

/**
 * Whether to delay the reload for the VM. One that is not redirected yet is suspended, so it gets
 * only a short wait.
 */
function isMigrationPossible(host: HostState, waited: Milliseconds): boolean {
  if (host.vm.kind !== "running" || host.page.right === "sole") return false;
  if (!isRedirected(host)) return waited < host.config.timing.stepTimeout;
  return !host.traits.readsDisk && peerIncompatibility(host) === null && waited < MIGRATION_TIMEOUT;
}

/** Handles the result of a probe. It passes if it succeeded and was fast enough. */
export function diskProbed(host: HostState, error: string | null): void {
  const { probation } = host.disk;
  const isFast = host.now - (probation.busySince ?? host.now) < host.policy.slowDiskMs;
  // A slow disk is better than none when no other copy can serve: this host is standalone (`sole`),
  // or is the only one that may continue alone (`elected`).
  const isNeeded = host.page.right === "sole" || host.page.right === "elected";
  probation.probed(error === null && (isFast || isNeeded), host.now);
}

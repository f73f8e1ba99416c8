/** Decides how long a host's route to its guest stays open, on real and simulated hosts. */
import type { HostView } from "../core/machine/host-view.ts";
import type { Timing } from "../core/timing.ts";
import type { Instant } from "../core/units.ts";

/**
 * The route expires with the lease that the host has from its peer. A host that is standalone, or
 * elected in advance as the survivor, needs no such lease. It renews its route once per heartbeat
 * interval, so that its guest stops serving if the host hangs.
 */
export function routeExpiryOf(
  host: HostView,
  now: Instant,
  { beat, lease }: Pick<Timing, "beat" | "lease">,
): Instant {
  const needsLease = !host.mayAcceptInput(Number.POSITIVE_INFINITY);
  if (needsLease) return host.leaseUntil ?? now;
  return Math.floor(now / beat) * beat + lease;
}

/**
 * Sends route leases. A lease tells a switch, the process that owns the VM's address, for how long
 * it may forward clients to this host's native guest (an unmodified program). native-client.ts
 * grants or revokes it after each step of the host's state machine, before the step's effects.
 *
 * These connections bypass the fault-injecting proxies. They model a host's control of its own
 * network card, which no link fault can delay.
 */
import type { SkewedClock } from "../../../core/faults/skewed-clock.ts";
import type { HostView } from "../../../core/machine/host-view.ts";
import type { Instant } from "../../../core/units.ts";
import type { Endpoint, HostFile } from "../../../ports/process-file.ts";
import { routeExpiryOf } from "../../../route/route-expiry.ts";
import { FRAME_BYTES_MAX } from "../../../wire/envelope.ts";
import { encodeRouteLease, type RouteLease } from "../../../wire/route-lease.ts";
import type { RoleOptions } from "../control/running-process.ts";
import { startDialler } from "../net/dialler.ts";
import type { Link } from "../net/link.ts";

interface Options extends Pick<RoleOptions<HostFile>, "self" | "reporter"> {
  readonly switches: readonly Pick<HostFile["switches"][number], "id" | "routeLeases">[];
  readonly timing: Pick<HostFile["timing"], "beat" | "lease" | "redial">;
}

type Clock = Pick<SkewedClock, "trueTimeOf">;

export class RouteLeases {
  readonly #options: Options;
  readonly #clock: Clock;
  readonly #guest: Endpoint;
  readonly #links = new Set<Link>();
  #lease: RouteLease | null = null;

  constructor(options: Options, clock: Clock, guest: Endpoint) {
    this.#options = options;
    this.#clock = clock;
    this.#guest = guest;
  }

  dial(): void {
    const { switches, timing, self, reporter } = this.#options;
    for (const { id, routeLeases } of switches) {
      if (routeLeases === undefined) continue;
      startDialler({
        endpoint: routeLeases,
        self,
        peer: { role: "switch", name: id, path: null },
        frameBytesMax: FRAME_BYTES_MAX,
        redialMs: timing.redial,
        connected: (openLink) => {
          const link = openLink({
            message: () => undefined,
            closed: () => this.#links.delete(link),
          });
          this.#links.add(link);
          link.send(encodeRouteLease(this.#lease));
        },
        wrongPeer: (why) => reporter.mark(`answer to the route lease: ${why}`),
      });
    }
  }

  /** Opens or renews the route. The caller has checked that the host may serve at `now`. */
  grant(host: HostView, now: Instant): void {
    const { vmBoot, servingGen: gen } = host;
    if (vmBoot === null || gen === null) return;
    const expiry = routeExpiryOf(host, now, this.#options.timing);
    const untilUs = Math.floor(this.#clock.trueTimeOf(expiry) * 1_000);
    const last = this.#lease;
    if (last?.untilUs === untilUs && last.gen === gen && last.vmBoot === vmBoot) return;
    this.#send({ vmBoot, gen, ...this.#guest, untilUs });
  }

  revoke(): void {
    if (this.#lease !== null) this.#send(null);
  }

  /** Flushes, so that a revocation is at the switches before the peer can learn of its cause. */
  #send(lease: RouteLease | null): void {
    this.#lease = lease;
    const message = encodeRouteLease(lease);
    for (const link of this.#links) {
      link.send(message);
      link.flush();
    }
  }
}

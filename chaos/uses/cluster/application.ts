/**
 * The application of a live cluster: the user's services that depend on the guest. It has a site,
 * and with a request file the cluster measures its downtime.
 */

import { applicationSiteOf } from "../../../harness/guests/compose/project/application.ts";
import { configuredGuestOf } from "../../../harness/guests/registry.ts";
import type { SystemSession } from "../../../harness/rig/connection.ts";
import type { ClusterSpec, RealRig, SiteName } from "../../../harness/rig/rig.ts";
import { guestEndpoint, KV_CLIENT } from "../../../harness/workload/clients/guest-endpoint.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import type { ClusterStatus } from "./control/control.ts";

/** At the slow pace, this also bounds the writes in flight to 30. */
const WRITE_TIMEOUT_MS = 30_000;

export interface LiveApplication {
  readonly site: SiteName;
  /** Present with a request file. Each call of the session sends its write once. */
  readonly dial?: (() => SystemSession) | undefined;
}

/**
 * Undefined unless the guest is a compose service, or has a request file.
 * @param requestFile the path of a loaded request file
 */
export function liveApplicationOf(
  rig: RealRig,
  spec: ClusterSpec,
  requestFile: string | undefined,
): LiveApplication | undefined {
  const guest = configuredGuestOf(spec);
  const isService = guest.hasApplication === true;
  const { requests } = traitsOf(requestFile);
  if (!isService && requests === undefined) return undefined;
  const site = isService ? applicationSiteOf(spec) : "a";
  if (requests === undefined) return { site };
  const address = rig.clients()[site === "a" ? 0 : 1];
  invariant(address !== undefined, "the application's site has a switch");
  // The requests use its address and its tunnel, and never the guest's client.
  const target = guestEndpoint(address, guest.client ?? KV_CLIENT, () => undefined);
  const endpoint = requests.open({ clock: rig.clientClock, target }).endpoint(target);
  return { site, dial: () => endpoint.dial({ timeoutMs: WRITE_TIMEOUT_MS, keepAlive: false }) };
}

/** The application's row in `status`, and its card in the console. */
export function applicationFacts({ application }: ClusterStatus): readonly Fact[] {
  if (application === undefined) return [];
  const { site, writes, error = "no reply", isDown } = application;
  const label = "application";
  const where = `at site ${site}`;
  if (isDown) {
    const why = writes === "not-serving" ? `writes fail: ${error}` : "the guest does not reply";
    return [{ label, value: "not serving", detail: `${where}; ${why}`, tone: "fail" }];
  }
  if (writes === undefined) return [{ label, value: where, detail: "its writes are not measured" }];
  if (writes === "serving") return [{ label, value: "serving", detail: where, tone: "pass" }];
  const detail = `${where}; no write has been acknowledged yet: ${error}`;
  return [{ label, value: "not checked", detail, tone: "unknown" }];
}

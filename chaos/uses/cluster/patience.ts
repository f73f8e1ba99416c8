/**
 * Lengthens the default timeouts of a cluster from `faultline up`. Such a cluster shares its
 * machine with browsers and compilers. With the short timeouts of a measured run, the hosts would
 * mistake that load for a failure.
 */
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { hasCapability, systemOf } from "../../../harness/systems/registry.ts";
import type { SiteOptions } from "../../plan/sites.ts";

const FAILURE_TIMEOUT_MS = 1_000;
const SLOW_DISK_MS = 1_000;

type Settings = Pick<SiteOptions, "failureTimeout" | "lease"> & { readonly policy?: object };

/**
 * The settings that a live cluster adds to the user's. They never shorten a timeout.
 *
 * @param spec from the user's settings alone
 */
export function patienceFor(spec: ClusterSpec, given: Settings): Settings {
  const failureTimeoutMs = systemOf(spec).vms?.failureTimeoutMs(spec);
  if (failureTimeoutMs === undefined) return {};
  const isChosen = (given.failureTimeout ?? given.lease) !== undefined;
  const isShort = failureTimeoutMs < FAILURE_TIMEOUT_MS;
  return {
    ...(isShort && !isChosen ? { failureTimeout: FAILURE_TIMEOUT_MS } : {}),
    ...(hasCapability(spec, "pair")
      ? { policy: { slowDiskMs: SLOW_DISK_MS, ...given.policy } }
      : {}),
  };
}

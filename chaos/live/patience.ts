/**
 * A live cluster shares its machine with browsers and compilers. With the timeouts of a measured
 * run, their load would pass for a failure.
 */
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { timingOf } from "../../harness/rig/sites.ts";
import { hasCapability, systemOf } from "../../harness/systems/registry.ts";
import type { SiteOptions } from "../plan/sites.ts";

const FAILURE_TIMEOUT_MS = 1_000;
const SLOW_DISK_MS = 1_000;

type Settings = Pick<SiteOptions, "failureTimeout" | "lease"> & { readonly policy?: object };

/**
 * The settings that a live cluster adds to the user's. They never shorten a timeout.
 *
 * @param spec from the user's settings alone
 */
export function patienceFor(spec: ClusterSpec, given: Settings): Settings {
  if (!hasCapability(spec, "vm")) return {};
  const isChosen = (given.failureTimeout ?? given.lease) !== undefined;
  const isShort = failureTimeoutOf(spec) < FAILURE_TIMEOUT_MS;
  return {
    ...(isShort && !isChosen ? { failureTimeout: FAILURE_TIMEOUT_MS } : {}),
    ...(hasCapability(spec, "pair")
      ? { policy: { slowDiskMs: SLOW_DISK_MS, ...given.policy } }
      : {}),
  };
}

/** Of a pair or a pool. */
export function failureTimeoutOf(spec: ClusterSpec): number {
  return systemOf(spec).timing.timeouts?.(spec)["failure timeout"] ?? timingOf(spec).silence;
}

/** How the console reaches a system without VMs, to measure its latency. */
import type { SystemSession } from "../../../harness/rig/connection.ts";
import type { ClusterSpec, Rig, SiteName } from "../../../harness/rig/rig.ts";
import { operationsOfSystem } from "../../../harness/systems/registry.ts";
import { DRIVER_PACE } from "../../../harness/workload/clients/guest-endpoint.ts";
import { httpEndpoint } from "../../../harness/workload/clients/http.ts";

export interface ProbeClient {
  /** What one call is, in the console's words. */
  readonly noun: "write" | "request";
  readonly dial: (site: SiteName) => SystemSession;
}

const GET = { method: "GET", body: "", status: 200 };

/**
 * @param url is requested in place of a write
 * @returns undefined for a system that has no client
 */
export function probeClientOf(
  rig: Rig,
  spec: ClusterSpec,
  url: string | undefined,
): ProbeClient | undefined {
  if (url === undefined) {
    const isWritable = operationsOfSystem(spec)?.includes("write") ?? true;
    return isWritable ? { noun: "write", dial: (site) => rig.connect(site) } : undefined;
  }
  const dial = (site: SiteName): SystemSession =>
    httpEndpoint(new URL(url), GET, {
      operations: [],
      pace: DRIVER_PACE,
      dial: (options) => rig.connect(site, options),
      tunnel: rig.tunnel?.bind(rig, site),
    }).dial();
  return { noun: "request", dial };
}

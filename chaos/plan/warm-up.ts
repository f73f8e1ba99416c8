import { isCheckpointed } from "../../harness/guests/registry.ts";
import { TIMEOUT_MS } from "../../harness/rig/connection.ts";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { failoverMsOf } from "../../harness/systems/registry.ts";
import { startsApplication } from "./application.ts";

/**
 * The load's settings for an application whose guest is emulated (harness/workload/probe/probe-pace.ts).
 * @param givenTimeoutMs the user's, which stays
 */
export function warmUpFor(
  workload: string,
  topology: ClusterSpec,
  givenTimeoutMs: number | undefined,
): { readonly warmsEmulator?: true; readonly timeoutBeyondWarmUpMs?: number } {
  if (!startsApplication(workload, topology) || !isCheckpointed(topology)) return {};
  const timeoutBeyondWarmUpMs = TIMEOUT_MS + Math.ceil(failoverMsOf(topology));
  return { warmsEmulator: true, ...(givenTimeoutMs === undefined && { timeoutBeyondWarmUpMs }) };
}

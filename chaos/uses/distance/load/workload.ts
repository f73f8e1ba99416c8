/** The workload of `--workload`, and the operations that a load can use. */

import { configuredGuestOf } from "../../../../harness/guests/registry.ts";
import type { ClusterSpec } from "../../../../harness/rig/spec.ts";
import { operationsOfSystem } from "../../../../harness/systems/registry.ts";
import { operationsOfClient } from "../../../../harness/workload/clients/guest-endpoint.ts";
import type { WorkloadOptions } from "../../../../harness/workload/contract.ts";

export interface WorkloadChoice {
  readonly name: string;
  /** With the defaults filled in. */
  readonly options: WorkloadOptions;
}

/** The operations, such as "write" and "read", that the system's client supports. */
export function offeredBy(
  spec: Pick<ClusterSpec, "system" | "guest" | "options">,
): readonly string[] {
  return operationsOfSystem(spec) ?? operationsOfClient(configuredGuestOf(spec).client);
}

/** Checks that a plan has the services that the `COUNT` and `EXEC` of its request file name. */
import { requireService } from "../../harness/docker/file/stack.ts";
import { applicationOf } from "../../harness/guests/compose/project/application.ts";
import { guestOf } from "../../harness/guests/registry.ts";
import type { ClusterSpec } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { mistake } from "../../harness/workload/requests/syntax/mistake.ts";
import { traitsOf } from "../../harness/workload/traits.ts";
import { membersOf } from "./application.ts";

/** @throws HarnessError BAD_SCENARIO with the line of the command */
export function requireServicesOf(workload: string, topology: ClusterSpec): void {
  const { stack } = systemOf(topology);
  for (const service of traitsOf(workload).requests?.services() ?? []) {
    if (stack === undefined && guestOf(topology).hasApplication !== true) {
      const hint = "Give one with --guest or --system, or use an HTTP request.";
      throw mistake(service, "COUNT and EXEC need the services of a compose file", hint);
    }
    try {
      const guest = membersOf(topology);
      if (guest !== undefined) requireService(applicationOf(guest), service.text);
      stack?.validateRun?.(topology, { targets: [], service: service.text });
    } catch (error: unknown) {
      throw error instanceof HarnessError ? mistake(service, error.message, error.hint) : error;
    }
  }
}

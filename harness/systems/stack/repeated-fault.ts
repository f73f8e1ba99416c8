/**
 * A fault that the read-back repeats has no load to show the recovery, and a service without a health
 * check counts as ready once it runs. So the repetition also waits for the ports of the requests.
 */
import type { ContainerBed } from "../../bed/containers/bed.ts";
import { behindPublished, CLIENT_NODES, nodesNamed, type Stack } from "../../docker/file/stack.ts";
import type { Workload, WorkloadSpec } from "../../rig/rig.ts";
import { originsOf } from "../../workload/traits.ts";

const POLL_US = 50_000;

export function awaitingOrigins(
  load: Workload,
  { workload }: WorkloadSpec,
  { bed, stack }: { readonly bed: ContainerBed; readonly stack: Stack },
): Workload {
  const untilOpen = async (): Promise<boolean> => {
    const deadline = bed.now() + 1_000 * bed.setup.startMs;
    for (const origin of originsOf(workload)) {
      const { address, port } = behindPublished(stack, origin);
      for (const { name } of nodesNamed(stack, address)) {
        while ((await bed.network.tryPort(CLIENT_NODES.a, name, port)) !== null) {
          if (bed.now() > deadline) return false;
          await bed.until(bed.now() + POLL_US);
        }
      }
    }
    return true;
  };
  return {
    ...load,
    finish(deadline, onProgress, lastFaultAt, repeatFault) {
      const repeat = repeatFault && (async () => (await repeatFault()) && untilOpen());
      return load.finish(deadline, onProgress, lastFaultAt, repeat);
    },
  };
}

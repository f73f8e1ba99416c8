/** Fits the cluster of a sweep to a VM image. */
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { withGuestDefaults } from "../../plan/topology.ts";

/** An image needs a volume that holds its disk, and the failure timeout that `run` gives it. */
export function withImageDefaults(spec: ClusterSpec): ClusterSpec {
  if (guestOf(spec).imageBytes === undefined) return spec;
  const { volumeBlocks: _usual, ...rest } = spec;
  return withGuestDefaults(rest, spec);
}

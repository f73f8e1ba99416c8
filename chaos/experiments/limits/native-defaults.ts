/** Fits the cluster of a sweep to a native guest. */
import type { ClusterSpec } from "../../../harness/rig/rig.ts";
import { guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { withGuestDefaults } from "../../plan/topology.ts";

/** It gets the volume that `run` gives it. An image also needs that failure timeout. */
export function withNativeDefaults(spec: ClusterSpec): ClusterSpec {
  const { program, imageBytes } = guestOf(spec);
  if (program === undefined) return spec;
  const { volumeBlocks: _usual, ...rest } = spec;
  const fitted = withGuestDefaults(rest, spec);
  return imageBytes === undefined ? { ...spec, volumeBlocks: fitted.volumeBlocks } : fitted;
}

/** Fits the cluster of a sweep to a native guest. */

import { isNative } from "../../../../harness/guests/guest.ts";
import { guestOf } from "../../../../harness/guests/registry.ts";
import type { ClusterSpec } from "../../../../harness/rig/rig.ts";
import { withGuestDefaults } from "../../../plan/topology.ts";

/** It gets the volume that `run` gives it. An image or a service also needs that failure timeout. */
export function withNativeDefaults(spec: ClusterSpec): ClusterSpec {
  const guest = guestOf(spec);
  if (!isNative(guest)) return spec;
  const { volumeBlocks: _usual, ...rest } = spec;
  const fitted = withGuestDefaults(rest, spec);
  return guest.kind === "program" ? { ...spec, volumeBlocks: fitted.volumeBlocks } : fitted;
}

/**
 * Realistic bugs, each a small edit of the core. A campaign that missed them would prove nothing
 * about the correct code.
 */
import { BRIDGE_MUTATIONS } from "./mutations/bridge.ts";
import { DISK_MUTATIONS } from "./mutations/disk.ts";
import { DR_MUTATIONS } from "./mutations/dr.ts";
import { GUEST_DISK_MUTATIONS } from "./mutations/guest-disk.ts";
import { HARNESS_MUTATIONS } from "./mutations/harness.ts";
import { IO_MUTATIONS } from "./mutations/io.ts";
import { LOCKSTEP_MUTATIONS } from "./mutations/lockstep.ts";
import { MIRROR_MUTATIONS } from "./mutations/mirror.ts";
import type { Mutation } from "./mutations/mutation.ts";
import { POOL_MUTATIONS } from "./mutations/pool.ts";
import { QUORUM_MUTATIONS } from "./mutations/quorum.ts";
import { REQUEST_MUTATIONS } from "./mutations/requests.ts";
import { RESYNC_MUTATIONS } from "./mutations/resync.ts";
import { RIGHTS_MUTATIONS } from "./mutations/rights.ts";
import { VERDICT_MUTATIONS } from "./mutations/verdict.ts";

export const MUTATIONS: readonly Mutation[] = [
  ...MIRROR_MUTATIONS,
  ...RESYNC_MUTATIONS,
  ...RIGHTS_MUTATIONS,
  ...QUORUM_MUTATIONS,
  ...DISK_MUTATIONS,
  ...GUEST_DISK_MUTATIONS,
  ...IO_MUTATIONS,
  ...LOCKSTEP_MUTATIONS,
  ...BRIDGE_MUTATIONS,
  ...POOL_MUTATIONS,
  ...DR_MUTATIONS,
  ...HARNESS_MUTATIONS,
  ...REQUEST_MUTATIONS,
  ...VERDICT_MUTATIONS,
];

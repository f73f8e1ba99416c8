import type { ClusterSpec } from "../../harness/rig/rig.ts";

/** A Level 2 pair at one site. Tests override the fields that they are about. */
export const BASE_SPEC: ClusterSpec = {
  quorum: "one",
  switches: "one",
  confirmAfterRestart: false,
  preferred: "a",
  memoryPages: 64,
  volumeBlocks: 4_096,
  peerLoss: "preferred",
  release: "received",
  mismatch: "keep-active",
  level: 2,
  bootDelayMs: 0,
  linkDelayMs: 0,
  stallMs: 0,
  seed: 1,
};

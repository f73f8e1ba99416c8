/** The scenarios that same-plans.test.ts runs in both beds, and beds.test.ts leaves out. */
export const COMPARED_SCENARIOS: readonly string[] = [
  ...["level2/kill-active", "level2/kill-standby", "level2/hang-active", "level2/hang-standby"],
  ...["level2/blackhole-active", "level2/blackhole-alink", "level2/kill-quorum"],
  ...["level2/switch-over", "power/both-at-once", "resync/blank-disk"],
];

/**
 * The names of the pair's invariants. rule-watch.ts checks them in the simulator, and reports a
 * violation under one of these names.
 */

/** Described in docs/internals/protocol/invariants.md. */
export const RULES = [
  "one-runner",
  "intake-has-right",
  "one-right",
  "one-grant",
  "no-lost-ack",
  "peer-current",
  "no-silent-divergence",
  "intent-first",
  "dirty-before-ack",
  "epoch-order",
  "promise-covers-lease",
  "session-truth",
  "output-rule",
  "later-holder",
  "equal-state",
  "log-order",
  "time",
  "input-kept",
  "closed-log",
  "silent-standby",
  "applied-true",
  "lineage",
  "single-arbiter",
  "counter-monotone",
  "no-orphan-vm",
  "stale-never-boots",
  "maps-joined",
  "cleared-when-equal",
  "damage-contained",
  "damage-refused",
  "resync-can-end",
  "scrub-reports",
  "last-write-read",
  "reply-has-lease",
  "served-or-saved",
] as const;
export type RuleName = (typeof RULES)[number];

/** The invariants that are suspended during a permitted split brain. */
export const SPLIT_RULES: ReadonlySet<RuleName> = new Set([
  "one-runner",
  "one-right",
  "no-lost-ack",
  "damage-contained",
  "peer-current",
  "later-holder",
  "no-orphan-vm",
]);

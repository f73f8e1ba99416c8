/** The names that an editor offers to a suite: targets, states, checks and the built-in choices. */
import type { Role } from "../../../harness/servers/adapter/adapter.ts";
import type { DerivedState } from "../../../node/core/pair/contract/contract.ts";
import type { MemberState } from "../../../node/core/pool/contract.ts";

/** Any string. An editor offers the `Known` ones. */
export type Offered<Known extends string> = Known | (string & Record<never, never>);

/** A literal must be one of `Known`. A `string` that is computed is checked when it is used. */
export type Spelled<Given extends string, Known extends string> = Given extends Known
  ? Given
  : Record<never, never> extends Record<Given, true>
    ? Given
    : Known;

/** A role, process, site, link or list of hosts of the pair (docs/reference/scenarios.md). */
export type Target =
  | ("active" | "standby" | "random" | "same" | "other" | "quorum")
  | ("a" | "b" | "q1" | "q2" | "s1" | "s2" | "dr" | "storage")
  | ("site-a" | "site-b" | "primary" | "recovery" | "between-sites" | "all")
  | `${string}>${string}`
  | `${string},${string}`;

/** The state of a pair's host, a pool's member, a server or a container. */
export type HostState = DerivedState | MemberState | Role | "running" | "healthy";

/** The built-in checks that `checks` can select. */
export type CheckName =
  | "linearizability"
  | "durability"
  | "divergence"
  | "one-runner"
  | "invariants"
  | "recovery"
  | "split-brain";

/** The built-in workloads. */
export type WorkloadName =
  | ("reference" | "probe" | "short" | "bulky")
  | ("register" | "churn" | "overwrite" | "list" | "bank" | "set" | "list-append")
  | "open-transaction";

/** The built-in guests. */
export type GuestName = "kv" | "sqlite" | "postgres" | "redis";

/** The built-in systems. */
export type SystemName =
  | "pair"
  | "pool"
  | "etcd"
  | "redis-sentinel"
  | "postgres"
  | "nats"
  | "galera";

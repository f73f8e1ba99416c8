/** The types of the `Cluster` that `startCluster` returns to a user's test suite. */
/// <reference lib="esnext.disposable" preserve="true" />

import type { CallPeriod, OwnCalls } from "../../../harness/record/own-calls.ts";
import type {
  CheckResult,
  Micros,
  RunEvent,
  VerdictDocument,
} from "../../../harness/record/types.ts";
import type { ClientAddress, HostView } from "../../../harness/rig/rig.ts";
import type { Proof } from "../../faults/fault.ts";
import type { HandFault, HandOperator } from "../../plan/steps.ts";
import type { HostState, Offered, Spelled, Target, WorkloadName } from "./names.ts";

/** A host as it last reported itself. */
export interface Host extends HostView {
  /** Null while it is down. The hosts of a redundant pair are `duplex`. */
  readonly derived: HostState | null;
}

/** A fault that was injected. */
export interface Injected {
  /** The host, service or link that the target resolved to. */
  readonly target: string;
  /** Run clock at the injection. Unit: microseconds. */
  readonly at: Micros;
  /** Evidence that the fault took effect. Call before `heal`. */
  proof(): Proof;
  /** Ends the fault, and restarts a host that it has killed. Damaged data stays so. Idempotent. */
  heal(): Promise<void>;
}

/** The checks and figures of a finished run, with its folder. */
export interface Verdict extends VerdictDocument {
  /** Folder of the record: plan, history, events, logs (docs/reference/record.md). */
  readonly folder: string;
}

/** A step with one of the faults that the suite or its adapter added. */
export interface CustomStep<Name extends string> {
  readonly fault: Name;
  readonly on?: string;
  readonly forMs?: number | string;
  readonly [field: string]: unknown;
}

/** The argument of `inject`: a built-in fault, or one of the suite's own. */
export type FaultStep<Fault extends string = never> =
  | HandFault
  | ([Fault] extends [never] ? never : CustomStep<Fault>);

/** The second argument of `measure`. */
export interface MeasureOptions<Result> {
  /** Whether a result counts as a success. It replaces the rule for a `Response`. */
  readonly isSuccess?: (result: Result) => boolean | Promise<boolean>;
}

/** Every call but `measure` is awaited before the next one: there is one flow of control. */
export interface Cluster<Fault extends string = never> {
  /** Folder of the record. */
  readonly folder: string;
  /**
   * Where clients reach the VM, by site; empty in `sim`. If a suite reads this and starts no load,
   * its first fault or command starts the probe that measures downtime.
   */
  readonly clients: readonly ClientAddress[];
  /** The last reported state of each host. */
  hosts(): readonly Host[];
  /** `hosts` and `clients` describe the first VM; this gives them for each. */
  vms(): readonly {
    readonly vm: string;
    readonly hosts: readonly Host[];
    readonly clients: readonly ClientAddress[];
  }[];
  /** Everything that hosts, services, switches and the harness have reported. */
  events(): readonly RunEvent[];
  /** Run clock. Unit: microseconds. */
  now(): Micros;
  /** Starts the workload whose history is checked. Call once. Default: the cluster's `workload`. */
  load(name?: Offered<WorkloadName>): Promise<void>;
  /**
   * Makes one call of your own client, and returns its result or throws its error. Any number may
   * run at once. Their longest gap, errors and latency go into the verdict, and gates apply to them.
   * A `Response` with status 500 or above counts as failed, and is still returned.
   * @throws HarnessError BAD_SCENARIO in bed `sim`, which no real client can reach
   */
  measure<Result>(
    call: () => Result,
    options?: MeasureOptions<Awaited<Result>>,
  ): Promise<Awaited<Result>>;
  /** Lets the cluster run. Unit: milliseconds. */
  run(ms: number | string): Promise<void>;
  /**
   * Runs the cluster until the condition holds.
   * @throws HarnessError NO_CONVERGENCE, with the hosts' states, after `within` (default 20 s)
   */
  waitFor(what: "redundant" | "served" | (() => boolean), within?: number | string): Promise<void>;
  /** @throws HarnessError BAD_SCENARIO for a target that does not exist */
  inject(fault: FaultStep<Fault>): Promise<Injected>;
  /** Gives a host an operator's command, and waits for its answer. */
  operate(command: HandOperator): Promise<Proof>;
  /**
   * Pauses client input and compares the disks. Blocks that await resync are not a failure, and the
   * pause is not downtime.
   */
  audit(): Promise<CheckResult>;
  /**
   * Waits until the cluster is `redundant` (default) or `served`, reads the data back, audits the
   * disks and stops. Returns the contents of `verdict.json` and its folder.
   */
  finish(converge?: "redundant" | "served"): Promise<Verdict>;
  /** Stops the cluster without checking. Safe to repeat, also after `finish`. */
  close(): Promise<void>;
  /** Calls `close` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** A cluster of the default system. Its targets are known, so a misspelt one does not compile. */
export interface PairCluster<Fault extends string = never> extends Cluster<Fault> {
  /** As for any cluster, with `on` checked. */
  inject<On extends string = Target>(
    fault: FaultStep<Fault> & {
      readonly on?: Spelled<On, Target> | undefined;
    },
  ): Promise<Injected>;
  /** As for any cluster, with `on` and `keep` checked. */
  operate<On extends string = Target, Keep extends string = Target>(
    command: HandOperator & {
      readonly on: Spelled<On, Target>;
      readonly keep?: Spelled<Keep, Target> | undefined;
    },
  ): Promise<Proof>;
}

/** What a bed implements. user-cluster.ts makes a `Cluster` of it. */
export interface ClusterDriver extends Omit<Cluster, "measure" | typeof Symbol.asyncDispose> {
  /** The first part of `finish`, after which nothing is measured. */
  readonly recover: (converge?: "redundant" | "served") => Promise<void>;
  readonly recordCalls: (figures: OwnCalls, periods: readonly CallPeriod[]) => Promise<void>;
  /** Starts the probe, unless a load runs already. */
  readonly ensureProbe: () => Promise<void>;
}

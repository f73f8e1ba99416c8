/**
 * In bed `compose` the harness runs as a worker in the controller container. There it shares the
 * hosts' clock and volumes, also where Docker runs in a VM. These are the calls in and out.
 */
import type { PackedFile } from "../../../harness/bed/compose/packed-files.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import type { HostView } from "../../../harness/rig/rig.ts";
import type { Proof } from "../../faults/fault.ts";
import type { Plan } from "../../plan/plan.ts";
import type { HandFault } from "../../plan/steps.ts";
import type { RunOutcome } from "../run.ts";
import type { Cluster } from "../suite/cluster.ts";
import type { ClusterOptions } from "../suite/options.ts";

/** The methods of `Cluster` that take and return plain data. */
export type PlainMethod = "load" | "run" | "operate" | "audit" | "finish" | "close";

/** A worker does one job: a run, a point of a sweep, or a suite's cluster. */
export interface WorkerCalls<PointJob = never, PointResult = unknown> {
  run(plan: Plan, by: { readonly commit: string; readonly replay: string }): Promise<RunOutcome>;
  measure(job: PointJob): Promise<PointResult>;
  open(options: ClusterOptions): Promise<Cluster["clients"]>;
  call(method: PlainMethod, args: readonly unknown[]): Promise<unknown>;
  /** `caller` waits for a condition that `CallerCalls.update` evaluates. */
  waitFor(what: "redundant" | "served" | "caller", withinMs: number | string | null): Promise<void>;
  inject(fault: HandFault): Promise<{ id: number; target: string; at: Micros }>;
  heal(id: number): Promise<void>;
  interrupt(): void;
  record(): readonly PackedFile[];
}

/** What the synchronous methods of a `Cluster` answer from. */
export interface Update {
  readonly now: Micros;
  readonly hosts: readonly HostView[];
  readonly vms: ReturnType<Cluster["vms"]>;
  readonly newEvents: readonly RunEvent[];
  /** By fault id. */
  readonly proofs: readonly Proof[];
}

export interface CallerCalls {
  progress(line: string): void;
  /** Returns whether the condition that the caller waits for now holds. */
  update(update: Update): boolean;
}

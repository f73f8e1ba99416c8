/**
 * The RPC interface between the user's process (the caller) and the harness, for `--bed compose`.
 * There the harness runs as a worker in the `controller` container, so that it shares the hosts'
 * clock and volumes even where Docker runs in a VM.
 */

import type { PackedFile } from "../../../harness/bed/compose/packed-files.ts";
import type { StampedLine } from "../../../harness/bed/containers/engine/saved-log.ts";
import type { FieldsOf } from "../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import type { Address } from "../../../harness/rig/connection.ts";
import type {
  CommandResult,
  NoResult,
  PathContent,
  ServiceCommand,
  ServicePath,
} from "../../../harness/rig/services.ts";
import type { SecretPattern } from "../../../harness/support/secrets.ts";
import type { SentInputs } from "../../../harness/workload/requests/syntax/inputs.ts";
import type { Proof } from "../../faults/fault.ts";
import type { Plan } from "../../plan/plan.ts";
import type { HandFault } from "../../plan/steps.ts";
import type { RunOutcome } from "../run.ts";
import type { Cluster, Host } from "../suite/contract.ts";
import type { ClusterOptions } from "../suite/options.ts";
import type { ProofOutline } from "./proof-outline.ts";

/** The methods of `Cluster` that take and return plain data. */
export type PlainMethod =
  | "load"
  | "ensureProbe"
  | "run"
  | "operate"
  | "audit"
  | "recover"
  | "recordCalls"
  | "finish"
  | "close";

export interface RemoteOutcome extends RunOutcome {
  /** The setup was sent natively, and the run ended before its load had begun. */
  readonly isSetupInDoubt?: boolean;
}

interface RunDetails {
  readonly commit: string;
  readonly replay: string;
  /** At Level 3, the first requests may go to the guest's native set-up. */
  readonly maySendNatively: boolean;
  /** A run that does not pass is handed to `CallerCalls.keep`. */
  readonly isKept: boolean;
}

/** A compose guest that is up, and has had no request yet. */
export interface BootState {
  /** The host that runs it. */
  readonly host: string;
  /** From the start of the hosts until the whole stack served. */
  readonly tookMs: number;
}

export interface KeptState {
  readonly verdict: RunOutcome["verdict"];
  /** Where `in-member` works: the Compose service of the active host, or the controller. */
  readonly entrance: string | undefined;
}

/**
 * The calls that the worker serves. A worker does one job: a run, one measurement of a parameter
 * sweep, or a cluster for a test suite.
 */
export interface WorkerCalls<PointJob = never, PointResult = unknown> {
  run(plan: Plan, by: RunDetails): Promise<RemoteOutcome>;
  measure(job: PointJob): Promise<PointResult>;
  open(options: ClusterOptions): Promise<Cluster["clients"]>;
  call(method: PlainMethod, args: readonly unknown[]): Promise<unknown>;
  /** `caller` waits for a condition that `CallerCalls.update` evaluates. */
  waitFor(what: "redundant" | "served" | "caller", withinMs: number | string | null): Promise<void>;
  inject(fault: HandFault): Promise<{ id: number; target: string; at: Micros }>;
  heal(id: number): Promise<void>;
  /** Registers the secrets of the user's files. Call it first. */
  addSecrets(patterns: readonly SecretPattern[]): void;
  /** Loads the request file or URL that the user named. Call it before the job. */
  loadRequests(workload: string, inputs: SentInputs | null): Promise<void>;
  /** Sends the proof of a loaded request file. Call it only during `CallerCalls.beforeLoad`. */
  prove(load: Plan["workload"]): Promise<ProofOutline>;
  /** Whether a service of the application has opened this port. */
  accepts(address: Address): Promise<boolean>;
  /** Records that a service of the application has ended, with the last lines of its log. */
  reportExit(exit: FieldsOf<"exit">, lines: readonly string[]): void;
  reportStart(start: FieldsOf<"started">): void;
  interrupt(): void;
  record(): readonly PackedFile[];
}

/** State that the worker pushes to the caller, so that `Cluster`'s getters can be synchronous. */
export interface Update {
  readonly now: Micros;
  readonly hosts: readonly Host[];
  readonly vms: ReturnType<Cluster["vms"]>;
  readonly newEvents: readonly RunEvent[];
  /** Evidence that each fault took effect, by fault id. */
  readonly proofs: readonly Proof[];
}

export interface ServiceError extends StampedLine {
  readonly process: string;
}

/** `Services` for those outside the guest. A result has the id of its bytes in their place. */
export interface ServiceCalls {
  isOutside(service: string): boolean;
  runOutside(
    command: ServiceCommand,
  ): Promise<NoResult | (Omit<CommandResult, "stdout"> & { readonly stdout: number })>;
  inspectOutside(
    place: ServicePath,
  ): Promise<
    | NoResult
    | Extract<PathContent, { kind: "absent" }>
    | { readonly kind: "file" | "folder"; readonly bytes: number; readonly target?: string }
  >;
  nextPart(id: number): { readonly base64: string; readonly isLast: boolean };
}

export interface CallerCalls<PointResult = unknown> extends ServiceCalls {
  progress(line: string, isLongWait?: boolean): void;
  /** A secret that the worker has learned. The caller saves the logs of the application. */
  addSecret(pattern: SecretPattern): void;
  /** Starts the application, if there are requests, once the protected service serves. */
  startApplication(): Promise<FieldsOf<"application"> | null>;
  /** A run's load waits for it. */
  beforeLoad(state: BootState): Promise<void>;
  /** The service of the application that gets the writes, if one does. */
  receiver(): string | undefined;
  readErrors(): Promise<readonly ServiceError[]>;
  /** The cluster stays up until it resolves. */
  keep(state: KeptState): Promise<void>;
  /** Returns whether the condition that the caller waits for now holds. */
  update(update: Update): boolean;
  /** A result of `measure` that already answers its question. The measurement goes on. */
  answer(result: PointResult): void;
}

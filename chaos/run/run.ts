/**
 * Runs a plan, a scenario with its seed applied, from start to verdict (`runScenario`). After any
 * error, the cluster is still torn down and a verdict is written.
 *
 * The bed is the test environment: the simulator, local processes or containers. Starting it yields
 * a rig, the handle through which the harness observes the cluster and injects faults.
 */
import { type FaultTally, tallyFaults } from "../../harness/check/fault-tally.ts";
import type { Micros, VerdictDocument } from "../../harness/record/types.ts";
import type { Spare } from "../../harness/rig/definition.ts";
import type { ClusterSpec, Rig } from "../../harness/rig/rig.ts";
import { messageOf } from "../../harness/support/errors.ts";
import { faultsOf } from "../faults/custom.ts";
import type { AnyFault } from "../faults/registry.ts";
import type { Plan } from "../plan/plan.ts";
import { allowForStarvation, conclude, type EndedRun } from "./conclude.ts";
import { Interrupted } from "./interruptible-rig.ts";
import { isRandomOnServer } from "./judge-run.ts";
import { openRunRecord, type RunRecord, unwrittenRecord } from "./run-record.ts";
import { RunSession } from "./session.ts";
import type { Injection } from "./steps/injections.ts";
import { takeSteps } from "./steps/run-steps.ts";
import { Search, type SearchLimits } from "./steps/search.ts";
import { HANDED_OVER } from "./verdict/evidence.ts";
import { watchGuestFailures } from "./verdict/guest-failures.ts";

/** Starts the plan's bed, which writes `history.ndjson` and logs into the existing run folder. */
export type StartBed = (
  spec: ClusterSpec,
  run: {
    /** Empty: nothing is to be written. */
    readonly runDir: string;
    readonly scenario: string;
    readonly plan: Plan;
    readonly onProgress: (line: string) => void;
    /** Once this is aborted, the start may reject with any error. */
    readonly signal?: AbortSignal | undefined;
  },
) => Promise<Rig>;

export interface RunOptions {
  readonly startBed: StartBed;
  /** The run's folder is made in `<runRoot>/runs/`. */
  readonly runRoot: string;
  readonly startedAt: Date;
  /** Faultline's commit, for the record. */
  readonly commit: string;
  /** Facts of the machine, for `environment.json`. */
  readonly environment: Readonly<Record<string, unknown>>;
  /** Builds the shell command that replays the run, from its folder and its plan as it was run. */
  readonly replayOf: (folder: string, plan: Plan) => string;
  /** Holds the system after the run, if the bed leaves it running for the next. */
  readonly spare?: Spare | undefined;
  /** Receives progress lines, without the newline. */
  readonly onProgress: (line: string) => void;
  /** Called once the guest is up. An error breaks the run. */
  readonly beforeLoad?: ((rig: Rig) => Promise<void>) | undefined;
  /** Hands the cluster to the user after the run. The teardown waits for it. */
  readonly keep?: (cluster: Rig | KeptProject, left: LeftBehind) => Promise<void>;
  /** False writes no files, for simulated runs, which can be repeated. Default true. */
  readonly isRecorded?: boolean;
  /** Makes a random plan on a server part of a search, which checks it after each round. */
  readonly search?: SearchLimits | undefined;
  /** Receives a line on a search's violation as soon as it is known. */
  readonly onFinding?: ((line: string) => void) | undefined;
  /** Ends the run early: the bed is torn down, the record is kept, the verdict is `unknown`. */
  readonly signal?: AbortSignal;
  /**
   * Takes the removal of an interrupted run's containers, and must await it. A CI runner kills the
   * process seconds after its signal, so the reports must not wait for Docker.
   */
  readonly deferRemoval?: ((removal: Promise<unknown>) => void) | undefined;
}

/** A cluster in containers, whose rig is in another process. */
export interface KeptProject {
  /** Says how to use it. */
  readonly guide: readonly string[];
}

/** The state of a failed run when its cluster is handed over. */
export interface LeftBehind {
  readonly verdict: VerdictDocument;
  readonly faults: readonly Injection[];
  /** The faults that can be injected. */
  readonly known: readonly AnyFault[];
}

export interface RunOutcome {
  readonly verdict: VerdictDocument;
  readonly folder: string;
  /** `signal` ended it, or the time limit of a search in which it started too late. */
  readonly isInterrupted: boolean;
  readonly covered: Covered;
}

/** How far a run went. */
export interface Covered {
  /** Run clock at its end. Unit: microseconds. */
  readonly us: Micros;
  /** Steps that the simulator took; 0 in other beds. */
  readonly steps: number;
  /** Hits for each coverage point. Empty in beds that do not count them. */
  readonly marks: Readonly<Record<string, number>>;
  /** Only for a random plan on a server. */
  readonly faults?: FaultTally;
}

/** Rejects with HarnessError RUN_FOLDER if it cannot record. Other errors become a verdict. */
export async function runScenario(plan: Plan, options: RunOptions): Promise<RunOutcome> {
  const { runRoot: root, startedAt, environment } = options;
  const record =
    options.isRecorded === false
      ? unwrittenRecord()
      : openRunRecord({ root, startedAt, plan, environment });
  const began = performance.now();
  const { session, failure, isOverdue } = await perform(plan, record, options);
  const rig = session?.unguardedRig ?? null;
  const performed = session?.plan ?? plan;
  const replay = options.replayOf(record.folder, performed);
  const run = { plan: performed, record, rig, failure, commit: options.commit, replay };
  const kept = session === null ? null : await handOver(session, run, options);
  const leftover = await session?.stop().catch((error: unknown) => error);
  if (kept !== null && leftover !== undefined) options.onProgress(messageOf(leftover));
  const ended = { ...run, failure: failure ?? leftover ?? null };
  const removeSystem = () => options.spare?.parked?.teardown();
  const verdict =
    kept ??
    (await allowForStarvation(conclude(ended), ended, session?.machine ?? null, removeSystem));
  record.close(verdict, { tookMs: Math.round(performance.now() - began) });
  return {
    verdict,
    folder: record.folder,
    isInterrupted: failure instanceof Interrupted && !isOverdue,
    covered: coveredBy(rig, plan),
  };
}

interface Performed {
  readonly session: RunSession | null;
  readonly failure: unknown;
  /** It started in time, but a search's time limit cut it short. That may hide a hung system. */
  readonly isOverdue: boolean;
}

/** The longest delay that a timer accepts, about 24 days. */
const TIMER_MAX_MS = 2 ** 31 - 1;

async function perform(plan: Plan, record: RunRecord, options: RunOptions): Promise<Performed> {
  const { onProgress, startBed, search: limits, onFinding = onProgress } = options;
  const leftMs = Math.max(0, Math.ceil((limits?.stopAt ?? Infinity) - Date.now()));
  const timeUp = leftMs > TIMER_MAX_MS ? undefined : AbortSignal.timeout(leftMs);
  const signal =
    timeUp && options.signal
      ? AbortSignal.any([timeUp, options.signal])
      : (timeUp ?? options.signal);
  let session: RunSession | null = null;
  let search: Search | undefined;
  let stopWatch: (() => void) | undefined;
  try {
    const start = { runDir: record.folder, scenario: plan.scenario, plan, onProgress, signal };
    const faults = faultsOf(plan.topology);
    const rig = await startBed(plan.topology, start);
    session = new RunSession(rig, { plan, record, faults, onProgress, signal });
    await session.untilRedundant();
    const { beforeLoad } = options;
    if (beforeLoad !== undefined) await session.interruptibly(() => beforeLoad(rig));
    if (rig.real !== undefined) stopWatch = watchGuestFailures(rig, onProgress);
    const workload = await session.startLoad();
    const { injections } = session;
    search =
      limits && new Search({ rig, plan, injections, live: workload.live, onFinding }, limits);
    await takeSteps(session, workload, search);
    await session.finish();
    return { session, failure: null, isOverdue: false };
  } catch (error: unknown) {
    const isCutOff = session === null && signal?.aborted === true;
    const failure = isCutOff ? new Interrupted("interrupted", { cause: error }) : error;
    const isTimeUp = timeUp?.aborted === true;
    if (limits !== undefined && failure instanceof Interrupted)
      session?.unguardedRig.report("cut-short", { by: isTimeUp ? "time-limit" : "interrupt" });
    return { session, failure, isOverdue: isTimeUp && search?.hasStartedInTime === true };
  } finally {
    stopWatch?.();
  }
}

function coveredBy(rig: Rig | null, plan: Plan): Covered {
  if (rig === null) return { us: 0, steps: 0, marks: {} };
  return {
    us: rig.now(),
    steps: rig.simulator?.steps() ?? 0,
    marks: Object.fromEntries(rig.marks ?? []),
    ...(isRandomOnServer(plan) ? { faults: tallyFaults(rig.events()) } : {}),
  };
}

/** Returns the verdict from before the handover, or null if there was no handover. */
async function handOver(
  { unguardedRig: rig, injections }: RunSession,
  run: EndedRun,
  { keep, onProgress }: RunOptions,
): Promise<VerdictDocument | null> {
  if (keep === undefined || run.failure instanceof Interrupted) return null;
  let verdict: VerdictDocument;
  try {
    verdict = conclude(run);
  } catch {
    // The record cannot be written. The same error recurs after the teardown.
    return null;
  }
  rig.report(HANDED_OVER, {});
  const left = { verdict, faults: injections.open(), known: injections.faults };
  // An error here must not prevent the teardown.
  await keep(rig, left).catch((error: unknown) => onProgress(messageOf(error)));
  return verdict;
}

/**
 * One run: plan → bed → load → faults → convergence → final reads → disk audit → teardown →
 * verdict. After any error, the bed is still torn down and a verdict is written.
 */
import { existsSync, statfsSync } from "node:fs";
import { isSimulated } from "../../harness/record/beds.ts";
import { readHistory } from "../../harness/record/reader.ts";
import type { HistoryLine, Micros, VerdictDocument } from "../../harness/record/types.ts";
import type { ClusterSpec, Rig } from "../../harness/rig/rig.ts";
import { has } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { isSilentOnDisk } from "../faults/fault.ts";
import type { Plan } from "../plan/plan.ts";
import { recordAudit } from "./compare-disks.ts";
import { Interrupted, interruptibleRig } from "./interruptible-rig.ts";
import { openRunRecord, type RunRecord, unwrittenRecord } from "./run-record.ts";
import { describeHosts, waitForConvergence } from "./timeline/converge.ts";
import { finalReadsUs, patienceUs, redundantWithinMs } from "./timeline/spans.ts";
import { createTimeline, type OpenFault, type Timeline } from "./timeline/timeline.ts";
import { evidenceOf, HANDED_OVER } from "./verdict/evidence.ts";
import { isSplitExpected, judge, judgeUnfinished, NOTHING_JUDGED } from "./verdict/judge.ts";
import { identityOf } from "./verdict/system.ts";

/** Less than this left in a run's file system may have failed any write of the run. Unit: bytes. */
const SPACE_LEFT_MIN = 256 * 1024;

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
  /** A command that can be pasted, by the run's folder. */
  readonly replayOf: (folder: string) => string;
  /** Receives progress lines, without the newline. */
  readonly onProgress: (line: string) => void;
  /** Hands the cluster to the user if the run did not pass. The teardown waits for it. */
  readonly keep?: (rig: Rig, left: LeftBehind) => Promise<void>;
  /** False writes no files, for simulated runs, which can be repeated. Default true. */
  readonly isRecorded?: boolean;
  /** Ends the run early: the bed is torn down, the record is kept, the verdict is `unknown`. */
  readonly signal?: AbortSignal;
}

/** The state of a failed run when its cluster is handed over. */
export interface LeftBehind {
  readonly verdict: VerdictDocument;
  readonly faults: readonly OpenFault[];
}

export interface RunOutcome {
  readonly verdict: VerdictDocument;
  readonly folder: string;
  /** `signal` ended it. */
  readonly isInterrupted: boolean;
  readonly covered: Covered;
}

/** How far a run went. */
export interface Covered {
  /** Run clock at its end. Unit: microseconds. */
  readonly us: Micros;
  /** Steps of the bed; 0 where they are not counted. */
  readonly steps: number;
  /** Hits for each coverage point. Empty in beds that do not count them. */
  readonly marks: Readonly<Record<string, number>>;
}

/** Rejects with HarnessError RUN_FOLDER if it cannot record. Other errors become a verdict. */
export async function runScenario(plan: Plan, options: RunOptions): Promise<RunOutcome> {
  const { runRoot: root, startedAt, environment } = options;
  const record =
    options.isRecorded === false
      ? unwrittenRecord()
      : openRunRecord({ root, startedAt, plan, environment });
  const began = performance.now();
  const run = await perform(plan, record, options);
  const kept = await handOver(plan, { run, record, options });
  const leftover = await endOf(run);
  if (kept !== null && leftover !== null) options.onProgress(messageOf(leftover));
  const ended = { ...run, failure: run.failure ?? leftover };
  const verdict = kept ?? conclude(plan, { run: ended, record, options });
  record.close(verdict, { tookMs: Math.round(performance.now() - began) });
  return {
    verdict,
    folder: record.folder,
    isInterrupted: run.failure instanceof Interrupted,
    covered: coveredBy(run.rig),
  };
}

/** The result of a complete or partial run. */
interface Performed {
  readonly rig: Rig | null;
  readonly timeline: Timeline | null;
  /** The run reached its audit. */
  readonly isFinished: boolean;
  /** The error that stopped the run or its teardown. */
  readonly failure: unknown;
}

async function perform(plan: Plan, record: RunRecord, options: RunOptions): Promise<Performed> {
  const { onProgress, startBed, signal } = options;
  let rig: Rig | null = null;
  let timeline: Timeline | null = null;
  let isFinished = false;
  let failure: unknown = null;
  try {
    const { folder: runDir } = record;
    const { scenario, topology } = plan;
    rig = await startBed(topology, { runDir, scenario, plan, onProgress, signal });
    record.follow(rig.events.bind(rig));
    const driven = signal === undefined ? rig : interruptibleRig(rig, signal);
    timeline = createTimeline(driven, plan, onProgress);
    await drive(plan, { rig: driven, timeline, onProgress });
    isFinished = true;
  } catch (error: unknown) {
    const isCutOff = rig === null && signal?.aborted === true;
    failure = isCutOff ? new Interrupted("interrupted", { cause: error }) : error;
  }
  return { rig, timeline, isFinished, failure };
}

function coveredBy(rig: Rig | null): Covered {
  if (rig === null) return { us: 0, steps: 0, marks: {} };
  return {
    us: rig.now(),
    steps: rig.simulator?.steps() ?? 0,
    marks: Object.fromEntries(rig.marks ?? []),
  };
}

/** Returns the verdict from before the handover, or null if there was no handover. */
async function handOver(plan: Plan, of: Concluded): Promise<VerdictDocument | null> {
  const { rig, timeline, failure } = of.run;
  const { keep, onProgress } = of.options;
  if (rig === null || keep === undefined || failure instanceof Interrupted) return null;
  let verdict: VerdictDocument;
  try {
    verdict = conclude(plan, of);
  } catch {
    // The record cannot be written: the same is found when everything is ended.
    return null;
  }
  if (verdict.verdict === "pass") return null;
  rig.report(HANDED_OVER, {});
  const left = { verdict, faults: timeline?.open() ?? [] };
  // An error here must not prevent the teardown.
  await keep(rig, left).catch((error: unknown) => onProgress(messageOf(error)));
  return verdict;
}

async function drive(
  plan: Plan,
  run: {
    readonly rig: Rig;
    readonly timeline: Timeline;
    readonly onProgress: (line: string) => void;
  },
): Promise<void> {
  const { rig, timeline, onProgress } = run;
  await untilRedundant(rig, plan);
  onProgress(`redundant after ${seconds(rig.now())} s`);
  const { spec, probePeriodMs } = plan.workload;
  const workload = await rig.startWorkload({ ...spec, probePeriodMs });
  onProgress(`load: ${plan.workload.name}, ${describeLoad(plan)}`);
  await rig.until(rig.now() + spec.warmUpMs * 1_000);
  await workload.phase("calm");
  await rig.until(rig.now() + spec.calmMs * 1_000);
  await workload.phase("fault");
  await timeline.run(workload, () => rig.isRedundant());
  const hasConverged = await untilConverged(plan, { rig, timeline, onProgress });
  // A resync that is still running fails `convergence`; its backlog is not divergence.
  const mustBeEqual = hasConverged && isEqualityOwed(plan);
  // If the pair reports redundancy, only a fault it cannot detect excuses a difference.
  const isWhole =
    (plan.swarm || timeline.injected().length > 0) &&
    rig.isRedundant() &&
    !timeline.open().some(({ fault }) => isSilentOnDisk(fault));
  const split = { isSplitExpected: isSplitExpected(plan) };
  // The clients wait meanwhile; nothing is measured any more.
  await recordAudit(rig, { ...split, name: "divergence", mustBeEqual: mustBeEqual || isWhole });
  await rig.release();
  onProgress("reading back");
  await timeline.healAll();
  await workload.finish(rig.now() + finalReadsUs(plan.topology));
  if (has(rig, "disks")) onProgress("comparing the disks");
  await recordAudit(rig, { ...split, name: "divergence-at-end", mustBeEqual });
}

/** Whether the pair converged. False also if no fault was injected. */
async function untilConverged(
  plan: Plan,
  run: {
    readonly rig: Rig;
    readonly timeline: Timeline;
    readonly onProgress: (line: string) => void;
  },
): Promise<boolean> {
  const { rig, timeline, onProgress } = run;
  const injected = timeline.injected();
  if (injected.length === 0 && !plan.swarm) {
    rig.report("not-redundant", { hosts: describeHosts(rig) });
    onProgress("no fault injected: the pair is not redundant");
    return false;
  }
  const last = Math.max(rig.now(), ...injected.map(({ at }) => at));
  const convergedAt = await waitForConvergence(rig, plan, last + patienceUs(plan));
  if (convergedAt !== null) await untilAnswering(rig, convergedAt);
  const reached = convergedAt === null ? "not-converged" : "converged";
  const found = { converge: plan.converge, hosts: describeHosts(rig) };
  rig.report(reached, convergedAt === null ? found : { ...found, convergedAtUs: convergedAt });
  onProgress(convergedAt === null ? "the cluster did not converge in time" : "converged");
  return convergedAt !== null;
}

const ANSWERING_WITHIN_US = 2_000_000;
/** A span of consecutive replies. A client that sends again has read the previous reply. */
const ANSWERING_FOR_US = 20_000;

/**
 * Ends the measurement on a reply if possible. On a busy machine, a scheduling stall at the end
 * would look like a service that never returned.
 */
async function untilAnswering(rig: Rig, since: Micros): Promise<void> {
  const isAnswering = (): boolean => rig.hasRepliedSince?.(since + ANSWERING_FOR_US) ?? true;
  await rig.waitFor(isAnswering, rig.now() + ANSWERING_WITHIN_US);
}

async function untilRedundant(rig: Rig, plan: Plan): Promise<void> {
  const { topology } = plan;
  const withinMs = redundantWithinMs(topology);
  const deadline = rig.now() + withinMs * 1_000;
  if (await rig.waitFor(() => rig.isRedundant(), deadline)) return;
  throw new HarnessError(
    "NO_CONVERGENCE",
    `the pair was not redundant within ${withinMs} ms of its start: ${describeHosts(rig)}`,
    { hint: "Read the hosts' logs in the run folder; the last alert gives the cause." },
  );
}

/** Where the pair is redundant again, its disks are equal. */
function isEqualityOwed({ converge }: Plan): boolean {
  return converge !== "service" && converge !== "safety-only";
}

/** Heals and ends everything. Returns what could not be ended, as an error; null in a good run. */
async function endOf({ rig, timeline, isFinished }: Performed): Promise<unknown> {
  if (rig === null) return null;
  try {
    // A run that ended early may have left links cut on a proxy that outlives it.
    if (!isFinished) await timeline?.healAll();
  } catch {
    // Healing failed. The teardown reports what is left.
  }
  rig.report("teardown", {});
  try {
    const left = await rig.teardown();
    if (left.length === 0) return null;
    return new HarnessError("LEFTOVERS", `still running: ${left.join("; ")}`, {
      hint: "Stop these processes manually before the next run.",
    });
  } catch (error: unknown) {
    return error;
  }
}

interface Concluded {
  readonly run: Performed;
  readonly record: RunRecord;
  readonly options: RunOptions;
}

function conclude(plan: Plan, { run, record, options }: Concluded): VerdictDocument {
  const history = historyOf(run.rig, record);
  const failure = run.failure ?? history.failure;
  const { bed } = plan;
  const head = {
    ...identityOf(plan),
    proxy: run.rig?.proxy ?? "none (not started)",
    commit: options.commit,
    replay: options.replayOf(record.folder),
  };
  if (isRuleOfCore(failure, plan)) {
    const at = run.rig?.now() ?? 0;
    const detail = "an assertion failed in the simulated process";
    record.add({ at, source: "invariant", what: "violation", name: failure.message, detail });
  }
  const stuck = stuckAtStart(failure, plan);
  if (stuck !== null)
    record.add({ at: run.rig?.now() ?? 0, source: "harness", what: "never-served", why: stuck });
  const broken = (why: unknown): VerdictDocument => {
    return { ...head, ...NOTHING_JUDGED, verdict: "broken", broken: describeFailure(why) };
  };
  const full = isSimulated(bed) ? null : spaceFailure(record.folder);
  if (run.isFinished && failure === null) {
    const judged = judge(evidenceOf(plan, history.lines, record.events()));
    if (judged.verdict !== "pass" && full !== null) return broken(full);
    return { ...head, ...judged, broken: null };
  }
  if (failure instanceof Interrupted) {
    const why = "the run was interrupted";
    const check = { name: "run", verdict: "unknown", why } as const;
    return { ...head, ...NOTHING_JUDGED, verdict: "unknown", checks: [check], broken: null };
  }
  if (full !== null) return broken(full);
  const failed = judgeUnfinished(record.events());
  if (failed !== null) return { ...head, ...failed, broken: null };
  return broken(failure);
}

/** Reports a full run folder, which makes process failures meaningless. Null if there is space. */
function spaceFailure(folder: string): HarnessError | null {
  const { bavail, bsize } = statfsSync(folder);
  const left = bavail * bsize;
  if (left >= SPACE_LEFT_MIN) return null;
  const why = `${folder}: its file system has ${left} bytes left, which may have failed the run`;
  return new HarnessError("RUN_FOLDER", why, {
    hint: "Free some space, or choose another file system with --out.",
  });
}

/** A simulated core runs in this process. Its violations are findings, not harness errors. */
function isRuleOfCore(failure: unknown, { bed }: Plan): failure is Error {
  return isSimulated(bed) && failure instanceof Error && failure.name === "InvariantViolation";
}

/** In the simulator, a failure to become redundant or to serve is never the harness's fault. */
function stuckAtStart(failure: unknown, { bed }: Plan): string | null {
  const isStuck =
    failure instanceof HarnessError &&
    (failure.code === "NO_CONVERGENCE" || failure.code === "WORKLOAD_FAILED");
  return isSimulated(bed) && isStuck ? failure.message : null;
}

/** The history is complete after the clients finish or the bed is torn down. */
function historyOf(
  rig: Rig | null,
  { historyPath }: RunRecord,
): { readonly lines: readonly HistoryLine[]; readonly failure: unknown } {
  if (rig?.history !== undefined) return { lines: rig.history, failure: null };
  if (!existsSync(historyPath)) return { lines: [], failure: null };
  try {
    return { lines: readHistory(historyPath).lines, failure: null };
  } catch (failure: unknown) {
    return { lines: [], failure };
  }
}

function describeFailure(failure: unknown): VerdictDocument["broken"] {
  if (failure instanceof HarnessError) {
    const { code, message, hint } = failure;
    return { code, message, hint };
  }
  const message = failure instanceof Error ? (failure.stack ?? failure.message) : String(failure);
  return { code: "INTERNAL", message, hint: "This is a bug in Faultline. Please report it." };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function describeLoad({ workload }: Plan): string {
  const { kind, clients } = workload.spec;
  return kind === "reference"
    ? `the probe and ${clients} client${clients === 1 ? "" : "s"}`
    : "the probe only";
}

function seconds(us: Micros): string {
  return (us / 1_000_000).toFixed(2);
}

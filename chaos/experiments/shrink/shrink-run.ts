/**
 * Implements `faultline shrink`: opens a failed run, reproduces the failure, searches for a smaller
 * plan (the run's exact steps, cluster and load) that fails the same checks, and writes it.
 */
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { counted } from "../../../harness/check/shared/wording.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { quoted } from "../../../harness/support/command-line.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { loadSystem, requireLoaded, systemOf } from "../../../harness/systems/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { planRunner, type RunPlan } from "../../uses/ci/plan-runs.ts";
import type { Place } from "../../uses/ci/types.ts";
import { isSameReason, reasonOf } from "../replay/reason.ts";
import { simulate } from "../replay/simulate.ts";
import { loadStoredFiles, openStoredRun, type StoredRun } from "../replay/stored-run.ts";
import { RealTrials, type Reproduction } from "./real-trials.ts";
import { type Failure, type ShrinkState, type Shrunk, shrinkPlan } from "./shrink-plan.ts";
import { suspectsOf } from "./suspects.ts";
import { fileFlagsOf, SHRUNK_FOLDER, type Written, writeShrunk } from "./write-shrunk.ts";

export interface ShrinkFlags {
  /** No candidate starts after this time. */
  readonly seconds?: number | undefined;
  /** Real runs of each candidate, and of the result. */
  readonly times?: number | undefined;
  /** Users' files, as typed. */
  readonly system?: string | undefined;
  readonly guest?: string | undefined;
  readonly workload?: string | undefined;
  readonly hostCommand?: string | undefined;
}

export interface ShrinkRunOptions extends ShrinkFlags {
  readonly commit: string;
  readonly progress: (line: string) => void;
}

export interface ShrunkRun extends Shrunk {
  readonly steps: { readonly before: number; readonly after: number };
  readonly seconds: number;
  readonly reason: readonly string[];
  readonly written: Written;
  /** Absent for a simulated run, which always reproduces. */
  readonly reproduced?: Reproduction;
}

/** Interval of progress lines while the plan does not get smaller. */
const PROGRESS_MS = 2_000;
const SECONDS = { simulated: 60, real: 600 };
const TIMES = 3;

/**
 * @returns null if interrupted before the failure was reproduced
 * @throws UsageError if the run does not exist, did not fail or no longer fails in the same way
 */
export async function shrinkRun(
  given: string,
  options: ShrinkRunOptions,
  place: Place,
): Promise<ShrunkRun | null> {
  const { commit, progress } = options;
  const stored = openStoredRun(given, place.cwd);
  const { plan } = stored;
  const { folder, reason: recorded } = failedIn(stored, given);
  await loadFiles(plan, options, place.cwd);
  const { trials, flags } = trialsOf(plan, { folder, reason: recorded }, options, place);
  const reason = trials?.wanted ?? recorded;
  const fails =
    trials?.fails.bind(trials) ?? failsFor(reason, planRunner({ out: "", commit }, place));
  const { seconds = trials === null ? SECONDS.simulated : SECONDS.real } = options;
  const began = performance.now();
  const before = plan.steps.length;
  progress(`${plan.scenario}, seed ${plan.seed}: ${counted(before, "step")}, ${reason.join(", ")}`);
  const first = await firstFailing([...suspectsOf(plan, folder, reason), plan], fails, progress);
  if (first === null) return place.signal.aborted ? null : notReproduced(stored, options);
  const shrunk = await shrinkPlan(first.plan, first.failure, {
    fails,
    dropsStepsOnly: trials !== null,
    isOver: () => place.signal.aborted || performance.now() >= began + seconds * 1_000,
    onTry: progressOfTries(progress),
  });
  const reproduced = await trials?.measure(shrunk.plan, ({ failed, of }) =>
    progress(`the result failed in ${failed} of ${counted(of, "run")}`),
  );
  const record = trials?.record ?? null;
  const written = await writeShrunk(shrunk, { folder, reason, fails, place, flags, record });
  const steps = { before, after: shrunk.plan.steps.length };
  const took = Math.round((performance.now() - began) / 100) / 10;
  return { ...shrunk, steps, seconds: took, reason, written, ...(reproduced && { reproduced }) };
}

async function firstFailing(
  plans: readonly Plan[],
  fails: (plan: Plan) => Promise<Failure | null>,
  progress: (line: string) => void,
): Promise<{ readonly plan: Plan; readonly failure: Failure } | null> {
  for (const plan of plans) {
    if (plans.length > 1) progress(`trying ${counted(plan.steps.length, "step")} of the plan`);
    const failure = await fails(plan);
    if (failure !== null) return { plan, failure };
  }
  return null;
}

async function loadFiles(plan: Plan, typed: ShrinkFlags, cwd: string): Promise<void> {
  const { topology } = plan;
  const system = typed.system === undefined ? topology.system : await loadSystem(typed.system, cwd);
  if (typed.system !== undefined && systemOf({ system }) !== systemOf(topology)) {
    const own = topology.system ?? systemOf({}).name;
    throw new UsageError(`the run had the system ${own}`, "Name that system, or none.");
  }
  await loadStoredFiles(plan, typed, cwd);
  requireLoaded(topology);
}

/** `trials` is null for a simulated run. `flags` are those that any repetition needs. */
function trialsOf(
  plan: Plan,
  { folder, reason }: Failed,
  { commit, times, hostCommand: typed }: ShrinkRunOptions,
  place: Place,
): { readonly trials: RealTrials | null; readonly flags: string } {
  const host = typed === undefined ? "" : ` --host-command ${quoted(typed)}`;
  const flags = fileFlagsOf(plan, place.cwd) + host;
  if (isSimulated(plan.bed)) {
    if ((times ?? typed) === undefined) return { trials: null, flags };
    throw new UsageError(
      "--runs and --host-command need real processes, but this run was simulated",
      "Omit them: a simulated run repeats exactly.",
    );
  }
  const hostCommand = typed?.split(" ").filter((word) => word !== "");
  const runPlan = planRunner({ out: join(folder, SHRUNK_FOLDER), commit, hostCommand }, place);
  return {
    trials: new RealTrials({ reason, times: times ?? TIMES, runPlan, place, flags }),
    flags,
  };
}

function progressOfTries(progress: (line: string) => void): (state: ShrinkState) => void {
  let reportedAt = performance.now();
  return ({ steps, tries, phase, isSmaller }) => {
    if (!isSmaller && performance.now() - reportedAt < PROGRESS_MS) return;
    reportedAt = performance.now();
    progress(`${counted(steps, "step")} left after ${counted(tries, "try", "tries")}: ${phase}`);
  };
}

function notReproduced(
  { plan, verdict }: StoredRun,
  { commit, times = TIMES }: ShrinkRunOptions,
): never {
  const builds = `the record is from commit ${verdict?.commit ?? "unknown"}, this is ${commit}.`;
  if (isSimulated(plan.bed)) {
    const message = "the plan no longer reproduces the recorded failure";
    throw new UsageError(message, `Use the build that failed: ${builds}`);
  }
  throw new UsageError(
    `the recorded failure did not recur in ${counted(times, "run")} of its plan`,
    `Raise --runs for a rare failure. Check the build too: ${builds}`,
  );
}

interface Failed {
  readonly folder: string;
  readonly reason: readonly string[];
}

function failedIn({ folder, verdict }: StoredRun, given: string): Failed {
  if (folder === null || verdict === null) {
    throw new UsageError(`${given} has no verdict`, "Name the folder of a run that failed.");
  }
  if (verdict.word !== "fail" || verdict.reason.length === 0) {
    throw new UsageError(
      `the verdict of ${given} is ${verdict.word}: only a failed run can be shrunk`,
      "Name the folder of a run that failed.",
    );
  }
  return { folder, reason: verdict.reason };
}

/**
 * An invariant violation ends a run at once. A smaller plan has no later steps, so it violates the
 * invariant at about the same time or never. A run is abandoned this long after that time.
 */
const PATIENCE_US = 3_000_000;

/**
 * Returns a function that simulates a plan and reports whether it fails for `reason`. Each
 * invariant violation that it finds lowers the time limit for later runs.
 */
function failsFor(
  reason: readonly string[],
  runPlan: RunPlan,
): (plan: Plan) => Promise<Failure | null> {
  const isRule = reason.some((word) => word.startsWith("invariants: "));
  let latestUs = Number.POSITIVE_INFINITY;
  return async (plan) => {
    const isOver = (_rig: Rig, next: Micros): boolean => {
      if (next <= latestUs) return false;
      throw new TookTooLong("the rule would have been broken by now");
    };
    const { verdict, covered, rig } = await simulate(plan, runPlan, isOver);
    // Yield to the event loop so that Ctrl-C is handled.
    await setImmediate();
    if (verdict.verdict !== "fail" || !isSameReason(reasonOf(verdict.checks), reason)) return null;
    if (isRule) latestUs = covered.us + PATIENCE_US;
    return { takenAtMs: takenIn(rig, plan.steps.length) };
  };
}

class TookTooLong extends Error {
  override readonly name = "TookTooLong";
}

/** When each step was injected. Steps after a violation do not count. */
function takenIn(rig: Rig | null, steps: number): Failure["takenAtMs"] {
  const start = rig?.history
    ?.filter((line) => line.type === "phase")
    .find(({ phase }) => phase === "fault")?.at;
  const events = rig?.events() ?? [];
  const end = events.findIndex(({ source }) => source === "invariant");
  const taken = new Map(
    eventsNamed(end < 0 ? events : events.slice(0, end), "fault")
      .filter(({ state }) => state === "injected")
      .map((event) => [event.step, event.atInjectUs]),
  );
  return Array.from({ length: steps }, (_, place) => {
    const at = taken.get(place + 1);
    if (typeof at !== "number" || start === undefined) return null;
    return Math.max(0, Math.floor((at - start) / 1_000));
  });
}

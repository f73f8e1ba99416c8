/**
 * Turns an ended run into its verdict. `conclude` runs the checkers on a complete run's record, and
 * classifies an incomplete one as interrupted, failed by the system, or `broken` by the harness. A
 * `Rig` is the harness's handle on the cluster.
 */

import { existsSync, statfsSync } from "node:fs";
import { isSimulated, usesServices } from "../../harness/record/beds.ts";
import { readHistory } from "../../harness/record/reader.ts";
import { SUITE_REPLAY } from "../../harness/record/suite-replay.ts";
import type { HistoryLine, VerdictDocument } from "../../harness/record/types.ts";
import type { Extensions } from "../../harness/rig/custom-fault.ts";
import type { Rig } from "../../harness/rig/rig.ts";
import { encodeError, HarnessError } from "../../harness/support/errors.ts";
import { type MachineReading, type MachineWatch, stallsIn } from "../../harness/support/machine.ts";
import { hasSecrets, hideSecretsInJson } from "../../harness/support/secrets.ts";
import {
  type Circumstances,
  contendedShare,
  measureContention,
  wasOnlyStalled,
  wasStarved,
} from "../../harness/support/starvation.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import type { Plan } from "../plan/plan.ts";
import { rateOf } from "../plan/rate.ts";
import { identityOf } from "./identity.ts";
import { Interrupted } from "./interruptible-rig.ts";
import { checkersOf, evidenceOfRun, judgeRun, setupOf } from "./judge-run.ts";
import type { RunRecord } from "./run-record.ts";
import { runCustomCheckers, runWorkloadCheckers } from "./user-checkers.ts";
import { fellBehind } from "./verdict/fell-behind.ts";
import { judgeUnfinished, type UnfinishedEnd } from "./verdict/unfinished.ts";

/** Less than this left in a run's file system may have failed any write of the run. Unit: bytes. */
const SPACE_LEFT_MIN = 256 * 1024;

export interface EndedRun extends Pick<VerdictDocument, "commit" | "replay"> {
  readonly plan: Plan;
  readonly record: RunRecord;
  /** Null if the cluster did not start. */
  readonly rig: Rig | null;
  /** The error that stopped the run or its teardown. Null for a complete run. */
  readonly failure: unknown;
  /** A suite's checkers. Those of the system need not be given. */
  readonly checkers?: Extensions["checkers"];
}

export function conclude(run: EndedRun): VerdictDocument {
  const verdict = verdictOf(run);
  // Every report is made from it, and an event may quote a token that was not yet known.
  if (!hasSecrets()) return verdict;
  const json = JSON.stringify(verdict);
  const hidden = hideSecretsInJson(json);
  return hidden === json ? verdict : (JSON.parse(hidden) as VerdictDocument);
}

function verdictOf(run: EndedRun): VerdictDocument {
  const { plan, record, rig, commit, replay } = run;
  const history = historyOf(rig, record);
  const failure = run.failure ?? history.failure;
  const { bed } = plan;
  const head = {
    ...identityOf(plan, record.events()),
    proxy: rig?.proxy ?? "none (not started)",
    commit,
    replay,
    ...rateOf(plan),
  };
  if (isCoreInvariant(failure, plan)) {
    const at = rig?.now() ?? 0;
    const detail = "an assertion failed in the simulated process";
    record.add({ at, source: "invariant", what: "violation", name: failure.message, detail });
  }
  const stuck = stuckAtStart(failure, plan);
  if (stuck !== null)
    record.add({ at: rig?.now() ?? 0, source: "harness", what: "never-served", why: stuck });
  const unfinished = (end: UnfinishedEnd, why?: unknown): VerdictDocument => {
    const recorded = { plan, setup: setupOf(plan), lines: history.lines, events: record.events() };
    const judged = judgeUnfinished(recorded, checkersOf(plan), end);
    return {
      ...head,
      ...judged,
      broken: judged.verdict === "broken" ? describeFailure(why) : null,
    };
  };
  const full = isSimulated(bed) ? null : spaceFailure(record.folder);
  if (failure === null) {
    const checkers = [...(systemOf(plan.topology).checkers ?? []), ...(run.checkers ?? [])];
    const seen = { lines: history.lines, events: record.events() };
    for (const result of runCustomCheckers(checkers, plan, seen)) record.add(result);
    const checked = { ...seen, events: record.events() };
    for (const result of runWorkloadCheckers(plan, checked)) record.add(result);
    const judged = judgeRun(plan, { lines: history.lines, events: record.events() });
    if (judged.verdict !== "pass" && full !== null) return unfinished("broken", full);
    return { ...head, ...judged, broken: null };
  }
  if (failure instanceof Interrupted) return unfinished("interrupted");
  return full === null ? unfinished("failed", failure) : unfinished("broken", full);
}

/**
 * Re-evaluates a complete run that failed, if the test machine was starved during its faults.
 * Missed time limits then count as `unknown`. A run that passed also records this if it belongs to
 * a suite or was overloaded, since `assertGates` or a baseline can set its limits later.
 * @param removeSystem stops the system's remaining processes, so that they are not measured as
 * competing load
 */
export async function allowForStarvation(
  verdict: VerdictDocument,
  { plan, record, rig, failure }: EndedRun,
  machine: MachineWatch | null,
  removeSystem?: () => Promise<unknown> | undefined,
): Promise<VerdictDocument> {
  const hasFailed = verdict.verdict === "fail";
  const isSuite = verdict.replay === SUITE_REPLAY;
  // A stack that passed serves the next run, so the machine cannot be measured without it.
  const mayFailLater =
    verdict.verdict === "pass" &&
    (isSuite || verdict.overload !== undefined) &&
    !usesServices(plan.bed);
  if (!(hasFailed || mayFailLater) || failure !== null || machine === null) return verdict;
  const history = historyOf(rig, record);
  if (history.failure !== null) return verdict;
  const hasFallenBehind =
    (hasFailed || isSuite) &&
    fellBehind(evidenceOfRun(plan, { lines: history.lines, events: record.events() }));
  const shortage = await shortageIn(machine.stop(), plan, { hasFallenBehind, removeSystem });
  if (shortage === null) return verdict;
  record.add({ at: record.events().at(-1)?.at ?? 0, source: "harness", ...shortage });
  return { ...verdict, ...judgeRun(plan, { lines: history.lines, events: record.events() }) };
}

/** The event that records a lack of CPU time, if there was one. */
async function shortageIn(reading: MachineReading, { bed }: Plan, circumstances: Circumstances) {
  let measured: number | null = null;
  const contention = (): number => {
    measured ??= measureContention();
    return measured;
  };
  const why = await wasStarved(reading, { ...circumstances, contention });
  const timed = wasOnlyStalled(reading) ? { stallsMs: stallsIn(reading) } : {};
  if (why !== null) return { what: "starved", why, ...timed } as const;
  // A stack may still be running, and would be measured as other work.
  const share = usesServices(bed) ? null : contendedShare(reading, contention);
  if (share === null) return null;
  const taken = `other work took ${Math.round(100 * share)} % of a busy thread's time`;
  return { what: "contended", why: taken, share } as const;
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

/** Simulated nodes run in this process. Their assertions are findings, not harness errors. */
function isCoreInvariant(failure: unknown, { bed }: Plan): failure is Error {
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
  const sent = encodeError(failure);
  const isBug = failure instanceof Error && !(failure instanceof HarnessError);
  return isBug ? { ...sent, message: failure.stack ?? failure.message } : sent;
}

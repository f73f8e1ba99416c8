/**
 * Summarizes a campaign: runs of random fault plans over many seeds. A profile generates the plans.
 * A mark is a coverage point: a rare branch of the protocol that the campaign should reach.
 */

import type { FaultTally } from "../../harness/check/fault-tally.ts";
import { worstVerdict } from "../../harness/check/verdict.ts";
import type { CampaignFailure, CampaignState } from "../../harness/record/campaign-file.ts";
import { RECORD_SCHEMA, type Verdict } from "../../harness/record/types.ts";
import { testedLine } from "./tested.ts";

/** What `sim --json` prints. */
export interface CampaignSummary {
  readonly schema: number;
  readonly verdict: Verdict;
  readonly profile: string;
  readonly level: number;
  readonly subject?: CampaignState["subject"];
  readonly isOpenEnded?: boolean;
  readonly commit: string;
  readonly first: number;
  readonly last: number;
  /** Seeds that have finished. */
  readonly seeds: number;
  /** The first unfinished seed. After an interruption, a few later ones may have finished. */
  readonly next: number;
  /** Seeds in which the system violated a check. */
  readonly failures: readonly CampaignFailure[];
  /** Seeds in which the harness failed. */
  readonly broken: readonly CampaignFailure[];
  /** Seeds in which a check was inconclusive. */
  readonly unknown: readonly CampaignFailure[];
  /** Times that each listed rare branch was reached; 0: never. */
  readonly marks: Readonly<Record<string, number>>;
  /** Listed rare branches that no seed reached. */
  readonly marksMissed: readonly string[];
  /** For random plans on a server: how often each fault took effect, or why it never did. */
  readonly faults?: FaultTally;
  /** What the seeds that passed have exercised and checked. */
  readonly tested?: string;
  readonly speed: {
    readonly jobs: number;
    /** Over all parts of the campaign. */
    readonly tookSeconds: number;
    readonly seedsPerSecond: number;
    readonly simulatedHours: number;
    /** Simulated time of a run ÷ the time that its thread took, checkers included. */
    readonly timesRealTimePerThread: number;
    readonly stepsPerSecondPerThread: number;
  };
}

/** From this many seeds on, a coverage point that was never reached makes the campaign `unknown`. */
const SEEDS_FOR_MARKS = 2_000;

export function needsFullCoverage(
  { done, profile }: Pick<CampaignState, "done" | "profile">,
  requireMarks: boolean,
): boolean {
  return requireMarks || (done >= SEEDS_FOR_MARKS && profile === "everything");
}

export function scenarioOf({
  profile,
  subject,
}: Pick<CampaignState, "profile" | "subject">): string {
  return subject?.scenario ?? `swarm/${profile}`;
}

/** "7 of 200 seeds", or "7 seeds" where only the time is limited. */
export function seedsDone(
  done: number,
  { first, last, isOpenEnded }: Pick<CampaignState, "first" | "last" | "isOpenEnded">,
): string {
  if (isOpenEnded !== true) return `${done} of ${last - first + 1} seeds`;
  return `${done} ${done === 1 ? "seed" : "seeds"}`;
}

export function summarizeCampaign(
  state: CampaignState,
  by: {
    readonly listed: readonly string[];
    readonly jobs: number;
    readonly requireMarks: boolean;
    /** This is one CI job's share of the campaign. `merge` checks coverage over all such shards. */
    readonly isShard?: boolean;
    readonly isInterrupted?: boolean;
  },
): CampaignSummary {
  const { profile, level, commit, first, last, next, done, failures } = state;
  const { simulatedUs, steps, busyMs, tookMs } = state;
  const of = (verdict: Verdict): readonly CampaignFailure[] =>
    failures.filter((failure) => failure.verdict === verdict);
  const marks = Object.fromEntries(by.listed.map((mark) => [mark, state.marks[mark] ?? 0]));
  const marksMissed = by.listed.filter((mark) => marks[mark] === 0);
  const mustReachAll = by.isShard !== true && needsFullCoverage(state, by.requireMarks);
  const isUncovered = mustReachAll && marksMissed.length > 0;
  const failed = of("fail");
  const broken = of("broken");
  const unknown = of("unknown");
  const isUnknown = unknown.length > 0 || isUncovered || done === 0 || by.isInterrupted === true;
  return {
    schema: RECORD_SCHEMA,
    verdict: worstVerdict([
      ...failures.map(({ verdict }) => verdict),
      isUnknown ? "unknown" : "pass",
    ]),
    profile,
    level,
    ...(state.subject && { subject: state.subject }),
    ...(state.isOpenEnded === true && { isOpenEnded: true }),
    commit,
    first,
    last,
    next,
    seeds: done,
    failures: failed,
    broken,
    unknown,
    marks,
    marksMissed,
    ...(state.faults && { faults: state.faults }),
    ...(state.tested && { tested: testedLine(state.tested) }),
    speed: {
      jobs: by.jobs,
      tookSeconds: rounded(tookMs / 1_000),
      seedsPerSecond: rounded(done / Math.max(1e-3, tookMs / 1_000)),
      simulatedHours: rounded(simulatedUs / 3_600e6),
      timesRealTimePerThread: rounded(simulatedUs / 1_000 / Math.max(1e-3, busyMs)),
      stepsPerSecondPerThread: Math.round(steps / Math.max(1e-6, busyMs / 1_000)),
    },
  };
}

function rounded(value: number): number {
  return Math.round(value * 10) / 10;
}

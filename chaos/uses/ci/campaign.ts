/**
 * The progress of a campaign: one scenario or random profile, run for a range of seeds. It is saved
 * in a file so that it can be resumed. Seeds finish out of order: all below `next` are complete, as
 * are those in `early`. `marks` counts how often each coverage point, a rare branch of the
 * protocol's code, was reached.
 */

import { dirname } from "node:path";
import { sumOfTallies } from "../../../harness/check/fault-tally.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import {
  type CampaignFailure,
  type CampaignState,
  readCampaign,
} from "../../../harness/record/campaign-file.ts";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { coveragePointsAt } from "../../../harness/systems/registry.ts";
import type { Results } from "../../../reports/ci/summary.ts";
import { needsFullCoverage, seedsDone } from "../../../reports/model/campaign.ts";
import { joinTested, type TestedLists } from "../../../reports/model/tested.ts";
import type { RunOutcome } from "../../run/run.ts";

/** What a campaign needs of a run's outcome. */
interface SeedOutcome extends Pick<RunOutcome, "folder" | "covered"> {
  readonly verdict: Pick<RunOutcome["verdict"], "verdict" | "broken" | "replay" | "system"> & {
    readonly checks: readonly Pick<CheckResult, "name" | "verdict" | "why">[];
    readonly tested?: TestedLists;
  };
}

/** What a campaign runs. */
export type CampaignScope = Pick<
  CampaignState,
  | "profile"
  | "level"
  | "subject"
  | "guest"
  | "workload"
  | "commit"
  | "first"
  | "last"
  | "isOpenEnded"
>;

/** The most work that a killed campaign can lose, besides the runs in progress. */
const SAVE_EVERY_MS = 5_000;

export class Campaign {
  readonly file: string;
  readonly #began = performance.now();
  readonly #tookBefore: number;
  #state: CampaignState;
  #nextToTake: number;
  #savedAt = this.#began;

  private constructor(file: string, state: CampaignState) {
    this.file = file;
    this.#state = state;
    this.#tookBefore = state.tookMs;
    this.#nextToTake = state.next;
  }

  /** @throws UsageError if there is no campaign of this commit and these seeds to resume */
  static open(file: string, scope: CampaignScope, isResumed: boolean): Campaign {
    if (isResumed) return new Campaign(file, readState(file, scope.commit));
    makeFolder(dirname(file));
    return new Campaign(file, {
      schema: 1,
      ...scope,
      done: 0,
      next: scope.first,
      early: [],
      failures: [],
      marks: {},
      simulatedUs: 0,
      steps: 0,
      busyMs: 0,
      tookMs: 0,
    });
  }

  /** The number of unfinished seeds, but at least 1. */
  left(): number {
    const { first, last, done } = this.#state;
    return Math.max(1, last - first + 1 - done);
  }

  /** True if the seed's result has been added. */
  has(seed: number): boolean {
    return seed < this.#state.next || this.#state.early.includes(seed);
  }

  /** Reserves the next seed; null if none is left. */
  take(): number | null {
    const { last, early } = this.#state;
    while (early.includes(this.#nextToTake)) this.#nextToTake += 1;
    if (this.#nextToTake > last) return null;
    return this.#nextToTake++;
  }

  /** @returns the failure to report, or null if the seed passed */
  add(
    seed: number,
    { verdict, folder, covered }: SeedOutcome,
    busyMs: number,
  ): CampaignFailure | null {
    const state = this.#state;
    const marks = { ...state.marks };
    for (const [mark, times] of Object.entries(covered.marks)) {
      marks[mark] = (marks[mark] ?? 0) + times;
    }
    const failure = failureOf(seed, verdict, folder);
    const failures = [...state.failures, ...(failure === null ? [] : [failure])].sort(
      (left, right) => left.seed - right.seed,
    );
    this.#state = {
      ...state,
      marks,
      ...(covered.faults && { faults: sumOfTallies([state.faults ?? {}, covered.faults]) }),
      ...(verdict.tested && { tested: joinTested([state.tested, verdict.tested]) }),
      failures,
      done: state.done + 1,
      ...advance(state, seed),
      simulatedUs: state.simulatedUs + covered.us,
      steps: state.steps + covered.steps,
      busyMs: state.busyMs + busyMs,
    };
    if (performance.now() - this.#savedAt >= SAVE_EVERY_MS) this.save();
    return failure;
  }

  state(): CampaignState {
    return { ...this.#state, tookMs: this.#tookBefore + performance.now() - this.#began };
  }

  /** @throws HarnessError RUN_FOLDER */
  save(): void {
    writeDocument(this.file, this.state(), false);
    this.#savedAt = performance.now();
  }

  /** One line: seeds, speed, simulated time, coverage, failures. */
  progress(): string {
    const { done, simulatedUs, marks, failures, tookMs } = this.state();
    const listed = coveragePointsOf(this.#state);
    const reached = listed.filter((mark) => (marks[mark] ?? 0) > 0).length;
    const hours = (simulatedUs / 3_600e6).toFixed(1);
    const pace = (done / Math.max(0.001, tookMs / 1_000)).toFixed(1);
    const failed = failures.filter(({ verdict }) => verdict === "fail").length;
    return `${seedsDone(done, this.#state)}, ${pace}/s, ${hours} simulated h, ${reached} of ${listed.length} marks, ${failed} failed`;
  }
}

/** The coverage points that a campaign counts. Only simulated random plans have any. */
export function coveragePointsOf({ level, subject }: CampaignScope): readonly string[] {
  const isCounted =
    subject === undefined || (isSimulated(subject.bed) && subject.scenario.startsWith("swarm/"));
  return isCounted ? coveragePointsAt(level) : [];
}

/** Checks the coverage over all shards of a campaign. */
export function coverageProblems(campaign: Results["campaign"]): readonly string[] {
  const first = campaign?.parts[0];
  if (campaign === null || first === undefined) return [];
  const { parts, requireMarks } = campaign;
  const done = parts.reduce((sum, part) => sum + part.done, 0);
  if (!needsFullCoverage({ profile: first.profile, done }, requireMarks)) return [];
  const missed = coveragePointsOf(first).filter((mark) =>
    parts.every(({ marks }) => (marks[mark] ?? 0) === 0),
  );
  return missed.length === 0 ? [] : [`coverage points not reached: ${missed.join(", ")}`];
}

function advance(state: CampaignState, seed: number): Pick<CampaignState, "next" | "early"> {
  const early = new Set([...state.early, seed]);
  let { next } = state;
  while (early.delete(next)) next += 1;
  return { next, early: [...early] };
}

function failureOf(
  seed: number,
  { verdict, checks, broken, replay, system }: SeedOutcome["verdict"],
  record: string,
): CampaignFailure | null {
  if (verdict === "pass") return null;
  const bad = checks.filter((check) => check.verdict !== "pass");
  const why = bad.map((check) => `${check.name}: ${check.why}`);
  if (broken !== null) why.unshift(`${broken.code}: ${broken.message}`);
  why.push(...(system?.strictness ?? []).map((text) => `note: ${text}`));
  return { seed, verdict, checks: bad.map(({ name }) => name), why, replay, record };
}

function readState(file: string, commit: string): CampaignState {
  const state = readCampaign(file);
  const hint = "Leave --resume out to start again.";
  if (state === null) {
    const same = "Its scenario, seeds, settings and files must be unchanged.";
    throw new UsageError(`there is no campaign to resume in ${file}`, `${same} ${hint}`);
  }
  if (state.commit === commit) return state;
  throw new UsageError(`the campaign in ${file} is of commit ${state.commit}`, hint);
}

/**
 * What a search does between the rounds of a random plan on a server: it reads back the last
 * round's writes, checks the history so far, and decides whether another round starts.
 *
 * A finding only ends the faults. The verdict still comes from the final read-back and checks,
 * which also need the writes after the recovery to name a likely cause.
 */
import { GrowingHistory } from "../../../harness/check/linearizability/growing-history.ts";
import { textOfId } from "../../../harness/check/shared/values.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { LiveHistory } from "../../../harness/rig/client.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import type { Plan } from "../../plan/plan.ts";
import type { InjectedFault } from "./injections.ts";

/** Time for the final wait for service, the teardown and the checks of a quick system. */
export const WIND_DOWN_MS = 3_000;
/** The reads may take this share of their round's time. The final read-back gets the rest. */
const READ_SHARE = 0.2;
const READ_MIN_US = 500_000;

/** Plain data, for a worker thread. Times are as `Date.now()`, and infinite without a limit. */
export interface SearchLimits {
  /** No round starts later, unless no fault has taken effect yet. */
  readonly lastRoundAt: number;
  /** A run that has not ended by then is cut short. */
  readonly stopAt: number;
  /** The rounds continue after a finding. */
  readonly keepGoing: boolean;
}

export interface SearchRun {
  readonly rig: Pick<Rig, "now" | "report">;
  readonly plan: Pick<Plan, "scenario" | "seed" | "checks" | "expect">;
  readonly injections: { readonly all: readonly Pick<InjectedFault, "proof">[] };
  /** Undefined if the clients offer none. Then only the time limit applies. */
  readonly live: LiveHistory | undefined;
  readonly onFinding: (line: string) => void;
}

export class Search {
  /** A round has started before `lastRoundAt`, so the time limit should have sufficed for it. */
  hasStartedInTime = false;
  readonly #run: SearchRun;
  readonly #limits: SearchLimits;
  /** Null if there is nothing to check, and after the first finding. */
  #history: GrowingHistory | null = null;
  #roundStartedAt: Micros | null = null;
  #longestRoundUs = 0;
  /** An estimate of the final read-back, from the speed of the reads so far. */
  #readBackUs = 0;

  constructor(run: SearchRun, limits: SearchLimits) {
    this.#run = run;
    this.#limits = limits;
    const { checks, expect } = run.plan;
    // Without this check a missing write may only be late, which the final read-back waits for.
    const isRequired =
      checks.includes("linearizability") && expect.violations?.includes("linearizability") !== true;
    if (!isRequired || run.live === undefined) return;
    this.#history = new GrowingHistory();
    run.live.follow((line) => this.#history?.add(line));
  }

  /**
   * Call it when the system has recovered.
   * @returns why no further round starts, or null
   */
  async beforeRound(): Promise<string | null> {
    const { rig, injections } = this.#run;
    const roundUs = rig.now() - (this.#roundStartedAt ?? rig.now());
    this.#longestRoundUs = Math.max(this.#longestRoundUs, roundUs);
    const hasTested = injections.all.some(({ proof }) => proof?.hasBitten);
    if (hasTested && !this.#hasTimeForRound()) return "the time limit was reached";
    const hasFound = this.#roundStartedAt !== null && (await this.#check(roundUs));
    if (hasFound && !this.#limits.keepGoing) return "the search stopped at a violation";
    this.hasStartedInTime ||= this.#hasTimeForRound();
    this.#roundStartedAt = rig.now();
    return null;
  }

  #hasTimeForRound(): boolean {
    const { lastRoundAt, stopAt } = this.#limits;
    const neededMs = (this.#longestRoundUs + this.#readBackUs) / 1_000 + WIND_DOWN_MS;
    return Date.now() <= Math.min(lastRoundAt, stopAt - neededMs);
  }

  /** True at the run's first violation. */
  async #check(roundUs: Micros): Promise<boolean> {
    const { rig, plan, onFinding } = this.#run;
    const history = this.#history;
    // A load that reads only at the end lets replicas lag until then. So must these reads.
    if (history === null || !history.hasLoadReads) return false;
    await this.#readBack(history, Math.max(READ_MIN_US, Math.round(READ_SHARE * roundUs)));
    const violation = await history.findViolation();
    if (violation === null) return false;
    this.#history = null;
    const why = `key ${textOfId(violation.key)}: ${violation.reason}`;
    rig.report("finding", { check: "linearizability", why });
    const seconds = (rig.now() / 1e6).toFixed(1);
    onFinding(`${plan.scenario} seed ${plan.seed}: violation after ${seconds} s, ${why}`);
    return true;
  }

  async #readBack(history: GrowingHistory, withinUs: Micros): Promise<void> {
    const { rig, live } = this.#run;
    const reads = history.takeWritten();
    const startedAt = rig.now();
    const served = (await live?.read(reads, startedAt + withinUs)) ?? 0;
    if (served > 0) this.#readBackUs += ((rig.now() - startedAt) * reads.length) / served;
  }
}

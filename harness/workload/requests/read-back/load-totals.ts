/** The totals of one run, from the reading with which it begins to their record. */
import { type Evidence, type Findings, findingsOf } from "../../../check/totals/findings.ts";
import { outagesOf } from "../../../check/totals/outages.ts";
import { mayBecome, stepOf, type Total } from "../../../check/totals/steps.ts";
import { keyOf as keyOfTable, strictOf, tablesIn } from "../../../check/totals/tables.ts";
import type { RecordedTotals, Tally } from "../../../record/totals.ts";
import { requireNumbers } from "../proof/learn-steps.ts";
import { FIRST_BATCH } from "../proof/whole-writes.ts";
import { type Reader, writeSome } from "../sending/reader.ts";
import { POLL_MS, quietMsOf } from "../sending/rest.ts";
import { Counter, failedIn, keyOf, movesBetween, type Snapshot } from "../totals/counter.ts";
import { completed, type Tallies, withTally } from "../totals/tallies.ts";

/** A Unix time is above this, and no amount that writes add up to. */
const TIME_MIN = 1e9;

export class LoadTotals {
  readonly #reader: Reader;
  readonly #counter: Counter;
  readonly start: Snapshot;
  #tallies: Tallies;
  /** The latest reading after the load, which is not yet among the tallies. */
  #end: Snapshot | undefined;
  /** The ledger's count of requests at the last reading between two writes. */
  #sentAtReading = 0;
  /** While an outage is not accounted for: when the totals are read next, and the pause after that. */
  #due: { readonly atMs: number; readonly pauseMs: number } | undefined;
  #isDown = false;
  #isBusy = false;
  #hasLoadEnded = false;

  private constructor(reader: Reader, counter: Counter, tallies: Tallies) {
    this.#reader = reader;
    this.#counter = counter;
    this.#tallies = tallies;
    this.start = tallies.last;
  }

  /**
   * Undefined for a file without totals.
   * @param writesBefore how many writes the ledger had when this run's proof began
   * @throws HarnessError BAD_REQUESTS
   */
  static async begin(reader: Reader, writesBefore: number): Promise<LoadTotals | undefined> {
    const { lessons, ledger } = reader.application;
    const proof = lessons.totals;
    if (proof === undefined) return undefined;
    const counter = new Counter(reader);
    const { last } = await counter.awaitRest(proof.lagMs === 0 ? 0 : quietMsOf(reader));
    requireNumbers(reader, last);
    const recent = [...ledger.writes.values()].slice(writesBefore);
    const earlierWrites = recent.filter(
      (it) => it.progress.acknowledged === proof.requestCount,
    ).length;
    const tallies = withTally({ recorded: { ...proof, earlierWrites } }, "start", last);
    return new LoadTotals(reader, counter, tallies);
  }

  get recorded(): RecordedTotals {
    return completed(this.#with("end", this.#end ?? this.#tallies.last), this.start);
  }

  findingsBy(evidence: Evidence): Findings {
    return findingsOf(this.recorded, this.#counter.reads, evidence);
  }

  /**
   * Where writes go one at a time, call it before each. It reads the totals after a write that has
   * failed, and after the next that succeeds. While they are wrong, it reads them less and less often.
   *
   * @returns undefined if no reading is due. Otherwise it resolves to the error, if there is one
   */
  readIfDue(via: Reader["via"], hasFailed: boolean): Promise<string | undefined> | undefined {
    const reader = this.#reader;
    const { sent } = reader.application.ledger;
    const isDue = hasFailed || reader.now() >= (this.#due?.atMs ?? Number.POSITIVE_INFINITY);
    return isDue && sent > this.#sentAtReading ? this.#readOutage(via, hasFailed) : undefined;
  }

  async #readOutage(via: Reader["via"], hasFailed: boolean): Promise<string | undefined> {
    const reader = this.#reader;
    const outagesAt = (snapshot: Snapshot): ReturnType<typeof outagesOf> => {
      const { recorded } = this.#with("outage", snapshot);
      return outagesOf(recorded, strictOf(tablesIn(recorded, this.#counter.reads)));
    };
    let snapshot = await this.#counter.snapshot(via);
    const fits = (it: Snapshot): boolean => hasFailed && !outagesAt(it).isApart;
    if (this.#tallies.recorded.lagMs > 0 && !failedIn(snapshot) && !fits(snapshot))
      snapshot = (await this.#counter.awaitRest(quietMsOf(reader), fits)).last;
    const failed = failedIn(snapshot);
    if (failed !== undefined) return failed.error;
    const pauseMs = hasFailed ? 0 : Math.max(POLL_MS, 2 * (this.#due?.pauseMs ?? 0));
    this.#due = outagesAt(snapshot).isClosed
      ? undefined
      : { atMs: reader.now() + pauseMs, pauseMs };
    this.#tallies = this.#with("outage", snapshot);
    this.#sentAtReading = reader.application.ledger.sent;
    return undefined;
  }

  /**
   * Call it after each write of the load. Later writes would hide the rows that an uneven table has
   * lost, so it reads the totals beside the load once an outage is over.
   */
  async readIfRecovered(isAcknowledged: boolean): Promise<void> {
    const { application, isEmulated } = this.#reader;
    const hasRecovered = isAcknowledged && this.#isDown;
    this.#isDown = !isAcknowledged;
    if (!hasRecovered || this.#isBusy || application.lessons.readsOutages || isEmulated === true)
      return;
    if (!tablesIn(this.#tallies.recorded, this.#counter.reads).some((it) => it.isUneven)) return;
    this.#isBusy = true;
    const snapshot = await this.#counter.snapshot();
    this.#isBusy = false;
    if (!failedIn(snapshot) && !this.#hasLoadEnded)
      this.#tallies = this.#with("recovery", snapshot);
  }

  /** Call it before the read-back's own writes. */
  async endLoad(): Promise<void> {
    this.#hasLoadEnded = true;
    const snapshot = await this.#counter.snapshot();
    if (!failedIn(snapshot)) this.#tallies = this.#with("load", snapshot);
  }

  /** Undefined if nothing was sent since the last reading, and this one is the same or has failed. */
  async read(): Promise<Snapshot | undefined> {
    const snapshot = await this.#counter.snapshot();
    const earlier = this.#end;
    const isIdle =
      earlier !== undefined &&
      !failedIn(earlier) &&
      [...snapshot.writes].every(([id, it]) => earlier.writes.get(id) === it);
    const isSame = isIdle && movesBetween(earlier, snapshot).size === 0;
    // The reads in between count too.
    if (!isIdle || !failedIn(snapshot)) this.#end = snapshot;
    return isSame ? undefined : snapshot;
  }

  /**
   * Learns the steps of work that has outlasted the proof, from new writes.
   * @returns whether it has sent any
   */
  async learnSlowWork(
    evidence: Evidence,
    drainMs: number,
    onProgress: (line: string) => void,
  ): Promise<boolean> {
    const reader = this.#reader;
    const slow = this.#slowIn(evidence);
    if (slow.size === 0 || this.#end === undefined) return false;
    onProgress("sending new writes, since some totals have moved only after the proof");
    const quietMs = quietMsOf(reader);
    for (const size of [1, FIRST_BATCH, FIRST_BATCH + 1]) {
      const before: Snapshot = this.#end;
      const { length } = await writeSome(reader, size);
      const isDone = (snapshot: Snapshot): boolean => {
        const moves = movesBetween(before, snapshot);
        return [...slow].every(([key, step]) =>
          step === undefined ? moves.has(key) : moves.get(key) === step * length,
        );
      };
      const { last: moved } = await this.#counter.awaitRest(drainMs, isDone);
      const hasMoved = [...movesBetween(before, moved).keys()].some((key) => slow.has(key));
      this.#end = hasMoved ? (await this.#counter.awaitRest(quietMs)).last : moved;
      if (failedIn(this.#end) || !hasMoved) break;
      // The first write only waits for the load's last ones.
      this.#tallies = this.#with(size === 1 ? "end" : "late", this.#end);
    }
    this.#end = undefined;
    return true;
  }

  /** The keys of the totals that slow work would explain, each with its step if that is known. */
  #slowIn(evidence: Evidence): ReadonlyMap<string, number | undefined> {
    const { tables, findings, whole, recorded } = this.findingsBy(evidence);
    const { earlierWrites, requestCount } = recorded;
    const sizeOf = (total: Total): number =>
      Math.max(...this.start.counts.map(({ numbers }) => Math.abs(numbers.get(keyOf(total)) ?? 0)));
    const hasGrown = (total: Total): boolean =>
      (total.measure === "rows"
        ? total.moved
        : total.measure === "sum" && sizeOf(total) < TIME_MIN
          ? Math.abs(total.moved)
          : 0) >= Math.max(earlierWrites, FIRST_BATCH) &&
      total.steps !== undefined &&
      [...total.steps.values()].every((step) => step === 0);
    const grown = tables
      .filter(
        ({ isTouched, read, name }) =>
          !isTouched && !evidence.tables.has(keyOfTable(read.name, name)),
      )
      .flatMap(({ totals }) => totals.filter(hasGrown).slice(0, 1));
    const changed = findings.flatMap(({ total, kind, expected }) => {
      const step = stepOf(total, requestCount);
      const late = step + (total.moved - expected) / (whole + earlierWrites);
      const isPossible = kind === "sum" && mayBecome(total, step, late);
      if (!isPossible || !(Number.isInteger(late) || step === 0)) return [];
      return [[keyOf(total), step === 0 ? undefined : late] as const];
    });
    return new Map([...grown.map((total) => [keyOf(total), undefined] as const), ...changed]);
  }

  #with(after: Tally["after"], snapshot: Snapshot): Tallies {
    return withTally(this.#tallies, after, snapshot);
  }
}

/**
 * The proof of a request file's totals: it learns the step by which a write moves each of them.
 * It counts around two batches of writes, and then waits for the rows that a worker adds later. If
 * there are any, it starts again, and lets the totals rest before each count.
 */
import { type Total, totalsOf } from "../../../check/totals/behaviour.ts";
import { only, onlyChanged } from "../../../check/totals/periods.ts";
import { signed, typedName } from "../../../check/totals/wording.ts";
import type { RecordedTotals } from "../../../record/totals.ts";
import { nextId } from "../ids.ts";
import { refusal } from "../proof/transcript.ts";
import { BURST } from "../proof/whole-writes.ts";
import { IN_FLIGHT, LAG_MS, type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import { type Counter, failedIn, keyOf, type Rest, type Snapshot } from "./counter.ts";
import { type Entry, NO_TOTALS, withEntries } from "./tallies.ts";

/** Totals that have not moved for this long are at rest. The read-back learns of slower workers. */
export const QUIET_MS = 2_500;
/** The first batch goes one write at a time. The second is larger, and goes as the load does. */
export const FIRST_BATCH = 3;

/** The second batch ends after this long. */
const BURST_MS = 1_000;

export function secondBatchOf({ rate, isEmulated }: Reader): number {
  return isEmulated === true || rate < IN_FLIGHT ? FIRST_BATCH + 1 : IN_FLIGHT;
}

/** Without writes, a total that still moves after this time never rests. */
export function restLimitMsOf({ lagMs }: Reader): number {
  return Math.max(lagMs, LAG_MS);
}

export class StepProof {
  readonly #reader: Reader;
  readonly #counter: Counter;
  readonly #restless = new Set<string>();
  /** How long after a batch each total has moved. */
  readonly #lagsMs = new Map<string, number>();

  constructor(reader: Reader, counter: Counter) {
    this.#reader = reader;
    this.#counter = counter;
  }

  /**
   * @returns the record, and its last count, at which the totals are at rest
   * @throws HarnessError BAD_REQUESTS
   */
  async run(): Promise<{ readonly recorded: RecordedTotals; readonly last: Snapshot }> {
    const quick = await this.#sample(0);
    const { recorded, last } = this.#hasLateRows(quick.recorded)
      ? await this.#sample(QUIET_MS)
      : quick;
    const totals = this.#totalsIn(recorded);
    if (!this.#reader.isClosed()) for (const count of last.counts) this.#require(count, totals);
    const lags = totals.flatMap((it) =>
      it.step === undefined ? [] : (this.#lagsMs.get(keyOf(it)) ?? 0),
    );
    return { recorded: { ...recorded, lagMs: Math.ceil(Math.max(0, ...lags)) }, last };
  }

  /** The count with which a further run begins. */
  async restart({ lagMs }: RecordedTotals): Promise<Snapshot> {
    return (await this.#rest(lagMs === 0 ? 0 : QUIET_MS)).last;
  }

  #totalsIn(recorded: RecordedTotals): readonly Total[] {
    return totalsOf(onlyChanged(recorded), this.#counter.reads);
  }

  /** A total is out of proportion, but has grown enough to be a worker's. */
  #hasLateRows(recorded: RecordedTotals): boolean {
    return this.#totalsIn(recorded).some(({ step, proof, isOfRows }) => {
      const growth = proof.reduce((sum, period) => sum + period.growth, 0);
      const writes = proof.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
      return step === undefined && (!isOfRows || Math.abs(growth) >= writes);
    });
  }

  async #sample(quietMs: number): Promise<{ recorded: RecordedTotals; last: Snapshot }> {
    const reader = this.#reader;
    const { application, via } = reader;
    const { writes, reads } = application.file;
    const entries: Entry[] = [];
    const count = async (after: Entry[0], forMs = quietMs): Promise<Snapshot> => {
      const { last } = await this.#rest(forMs);
      entries.push([after, last]);
      return last;
    };
    await count("start");
    const [first] = await writeSome(reader, FIRST_BATCH);
    await count("writes");
    const retriedFrom = writes.findIndex(({ flags }) => flags.includes("retry"));
    if (first !== undefined && retriedFrom >= 0 && reads.some(({ totals }) => totals === "rows")) {
      const { id, drawn = new Map(), picked } = first;
      const again = { ...application.begin(id), drawn, picked: new Map(picked), done: retriedFrom };
      await application.submit(via, again, retriedFrom + 1);
      await count("repeat");
    }
    for (let requests = 1; requests < writes.length; requests += 1) {
      await application.submit(via, application.begin(nextId()), requests);
      await count("cut");
    }
    // The more writes are exact now, the less a fault's lasting damage can pass for chance.
    const isLarge = quietMs === 0 && reader.isEmulated !== true;
    const size = Math.max(secondBatchOf(reader), isLarge ? Math.min(BURST, 2 * reader.rate) : 0);
    const { acknowledged } = await writeTogether(reader, Math.ceil(size), reader.now() + BURST_MS);
    // An application may refuse most writes that come at once.
    await writeSome(reader, FIRST_BATCH + 1 - acknowledged.length);
    let last = await count("writes", QUIET_MS);
    if (this.#totalsIn(withEntries(NO_TOTALS, entries)).length === 0) {
      // All of the write's work may be a slow worker's.
      entries.pop();
      last = await count("writes", reader.lagMs);
    }
    return { recorded: withEntries(NO_TOTALS, entries), last };
  }

  /** @throws HarnessError BAD_REQUESTS if a read keeps failing */
  async #rest(quietMs: number): Promise<Rest> {
    const reader = this.#reader;
    const beganAtMs = reader.now();
    const untilMs = beganAtMs + quietMs + restLimitMsOf(reader);
    const rest = await this.#counter.awaitRest({ quietMs, untilMs, ignored: this.#restless });
    for (const [key, atMs] of rest.movedAtMs) {
      if (atMs + quietMs > rest.last.atMs) this.#restless.add(key);
      this.#lagsMs.set(key, Math.max(atMs - beganAtMs, this.#lagsMs.get(key) ?? 0));
    }
    const failed = failedIn(rest.last);
    if (failed === undefined || reader.isClosed()) return rest;
    const { read, exchange, error } = failed;
    const why = `${read.at}: ${read.name} gives no numbers before any fault (${error})`;
    const hint =
      read.totals === "rows" ? "Check the service." : "Correct the request or its @total.";
    throw refusal(reader, why, [exchange], hint);
  }

  #require({ read, exchange, numbers }: Snapshot["counts"][number], all: readonly Total[]): void {
    const reader = this.#reader;
    const own = all.filter((total) => total.read === read.name);
    const stated = read.totals === "rows" ? [] : (read.totals ?? []);
    const uneven = stated.find((path) => own.find(({ name }) => name === path)?.step === undefined);
    if (uneven !== undefined) {
      const batches = only("writes", own.find(({ name }) => name === uneven)?.proof ?? []);
      const seen = batches.map((it) => `${signed(it.growth)} for ${it.acknowledged} writes`);
      const why = `${read.at}: writes do not move ${uneven} by the same step (${seen.join(", then ") || "it does not change"})`;
      const hint =
        "Let each write change it by one fixed amount, and let nothing else change it. The reply must not come from a cache.";
      throw refusal(reader, why, [exchange], hint);
    }
    if (read.totals === "rows" && numbers.size === 0) {
      const why = `${read.at}: ${read.name} finds no table and no folder, even after the first writes`;
      throw refusal(reader, why, [exchange], "Correct the service or the path.");
    }
  }
}

/**
 * An `@allow` for a table that no read counts would allow nothing.
 * @throws HarnessError BAD_REQUESTS
 */
export function requireAllowedNames(reader: Reader, { counts }: Snapshot): void {
  for (const { read } of counts)
    for (const { name, at, isOfWrite } of read.allowedNames) {
      const searched = counts.filter((count) => isOfWrite || count.read === read);
      if (searched.some(({ numbers }) => numbers.has(name))) continue;
      const why = `${at}: ${isOfWrite ? "no read has a" : `${read.name} has no`} table or total named ${typedName(name)}`;
      throw refusal(
        reader,
        why,
        searched.map(({ exchange }) => exchange),
        "Correct the name.",
      );
    }
}

/**
 * The proof of a request file's totals. It reads them around two batches of writes at each stage, and
 * around logins and reads. If anything moves late, it starts again, and lets the totals rest before
 * each reading.
 */
import { isWithin } from "../../../check/requests/yardstick.ts";
import { totalsOf } from "../../../check/totals/steps.ts";
import { type Table, tablesIn } from "../../../check/totals/tables.ts";
import { signed, typedName } from "../../../check/totals/wording.ts";
import type { RecordedTotals, Tally } from "../../../record/totals.ts";
import { readAfterSources } from "../sending/chained-reads.ts";
import type { Inquiry } from "../sending/inquiry.ts";
import { IN_FLIGHT, type Reader, writeSome, writeTogether } from "../sending/reader.ts";
import { POLL_MS, quietMsOf } from "../sending/rest.ts";
import type { Write } from "../sending/write.ts";
import { type Counter, failedIn, keyOf, type Snapshot } from "../totals/counter.ts";
import { completed, type Tallies, withTally } from "../totals/tallies.ts";
import { answersOf, learnRestless, learnStages, type Sample } from "./stages.ts";
import { refusal } from "./transcript.ts";
import { BURST, FIRST_BATCH } from "./whole-writes.ts";

/** The second batch ends after this long. */
const BURST_MS = 1_000;
/** A batch with a write that failed says nothing, so it is sent again, one write at a time. */
const BATCH_TRIES = 8;

export class StepProof {
  /** How long a write has taken alone. */
  writeMs = 0;
  readonly #reader: Reader;
  readonly #counter: Counter;
  /** Those of the `COUNT`s. */
  readonly #inquiries: readonly Inquiry[];
  /** How long after a batch each total has moved. */
  readonly #lagsMs = new Map<string, number>();
  #tallies: Pick<Tallies, "recorded"> & Partial<Tallies>;

  constructor(reader: Reader, counter: Counter, inquiries: readonly Inquiry[]) {
    this.#reader = reader;
    this.#counter = counter;
    this.#inquiries = inquiries;
    this.#tallies = { recorded: this.#empty };
  }

  get #empty(): RecordedTotals {
    const requestCount = this.#reader.application.file.writes.length;
    return {
      tallies: [],
      totals: [],
      stores: [],
      requestCount,
      earlierWrites: 0,
      lagMs: 0,
      errors: [],
    };
  }

  get #tables(): readonly Table[] {
    return tablesIn(this.#tallies.recorded, this.#counter.reads);
  }

  /** @throws HarnessError BAD_REQUESTS */
  async run(): Promise<RecordedTotals> {
    const reader = this.#reader;
    let quietMs = 0;
    let sample = await this.#sample(0);
    for (const longerMs of new Set([quietMsOf(reader), reader.lagMs])) {
      if (sample !== undefined && !this.#mayHaveMissedWork(quietMs)) break;
      quietMs = longerMs;
      sample = await this.#sample(quietMs);
    }
    const stepped = new Set(this.#tables.flatMap(({ exact }) => exact.map(keyOf)));
    const lagMs = Math.ceil(
      Math.max(0, ...[...this.#lagsMs].flatMap(([key, ms]) => (stepped.has(key) ? ms : []))),
    );
    const last = await this.#sampleRequests(sample?.young.at(-1), lagMs > 0 ? quietMs : 0);
    if (sample === undefined || reader.isClosed()) return this.#tallies.recorded;
    this.#require(last);
    await learnStages({ reader, inquiries: this.#inquiries }, sample);
    return { ...completed({ ...this.#tallies, last }, last), lagMs };
  }

  /** Nothing follows the writes, or a table has moved with only some of them. */
  #mayHaveMissedWork(quietMs: number): boolean {
    const tables = this.#tables;
    const isPatchy = ({ isTouched, totals }: Table): boolean =>
      !isTouched &&
      totals.some(({ proofMoves }) => proofMoves.some(({ move }) => move !== 0)) &&
      (quietMs === 0 ||
        totals.every(({ proofMoves }) => proofMoves.some(({ move }) => move === 0)));
    return !tables.some(({ isTouched }) => isTouched) || tables.some(isPatchy);
  }

  /** Undefined if something has moved late, although it did not wait. */
  async #sample(quietMs: number): Promise<Sample | undefined> {
    const reader = this.#reader;
    const isQuick = quietMs === 0 && reader.isEmulated !== true;
    this.#tallies = { recorded: this.#empty };
    await this.#tally("start", quietMs);
    const old = await this.#round(FIRST_BATCH, quietMs, quietMsOf(reader));
    if (quietMs === 0 && this.#lagsMs.size > 0) return undefined;
    const early = answersOf(this.#look(old), old);
    const few = reader.isEmulated === true || reader.rate < IN_FLIGHT ? FIRST_BATCH + 1 : IN_FLIGHT;
    const size = Math.ceil(Math.max(few, isQuick ? Math.min(BURST, reader.rate) : 0));
    const young = await this.#round(size, quietMs, Math.min(POLL_MS, reader.lagMs));
    this.#look([...old, ...young]);
    return quietMs === 0 && this.#lagsMs.size > 0 ? undefined : { old, young, early };
  }

  /** One batch for each stage. The first round goes one write at a time, and the second as the load does. */
  async #round(size: number, quietMs: number, lastQuietMs: number): Promise<readonly Write[]> {
    const reader = this.#reader;
    const { file, ledger } = reader.application;
    const all: Write[] = [];
    for (let stage = 1; stage <= file.writes.length; stage += 1) {
      const isWhole = stage === file.writes.length;
      const least = Math.min(size, FIRST_BATCH + 1);
      for (let tries = 1; !reader.isClosed(); tries += 1) {
        const [beganAtMs, known] = [reader.now(), ledger.writes.size];
        const count = tries === 1 && isWhole && size > FIRST_BATCH ? size : 0;
        const together = await writeTogether(reader, count, beganAtMs + BURST_MS);
        const writes = [
          ...together,
          ...(await writeSome(reader, least - together.length, undefined, stage)),
        ];
        if (count === 0) this.writeMs = (reader.now() - beganAtMs) / least;
        const isClean = writes.length >= least && writes.length === ledger.writes.size - known;
        await this.#tally(
          isClean ? "proof" : "start",
          isWhole ? Math.max(quietMs, lastQuietMs) : quietMs,
        );
        all.push(...writes);
        if (isClean) break;
        if (tries < BATCH_TRIES) continue;
        const why = `${file.write.at}: without any fault, the application does not acknowledge ${least} writes in a row`;
        throw refusal(reader, why, [], "Totals need that, to learn what one write adds.");
      }
    }
    return all;
  }

  /** Logins and reads may leave rows too. @returns the last reading */
  async #sampleRequests(write: Write | undefined, quietMs: number): Promise<Snapshot> {
    const reader = this.#reader;
    const { application, via } = reader;
    const { reads } = application.file;
    const kinds = [
      ...(reads.some(({ totals }) => Array.isArray(totals))
        ? [() => this.#counter.snapshot()]
        : []),
      ...(application.hasLogin ? [() => application.renewLogin(via)] : []),
      ...reads.flatMap((read) =>
        read.totals || !write ? [] : () => readAfterSources(reader, read, write),
      ),
    ];
    const writes = write === undefined ? [] : [write];
    const seen = [answersOf(this.#inquiries, writes)];
    for (const count of [1, 2]) {
      for (const send of kinds) {
        for (let sent = 0; sent < count; sent += 1) await send();
        await this.#tally("proof", count === 2 && send === kinds.at(-1) ? quietMs : 0);
      }
      seen.push(answersOf(this.#look(writes), writes));
    }
    for (const inquiry of this.#inquiries) learnRestless(inquiry, seen, "some");
    return this.#tallies.last ?? this.#counter.snapshot();
  }

  /** Gives the `COUNT`s the rows of these writes in the last reading. */
  #look(writes: readonly Write[]): readonly Inquiry[] {
    for (const { read, exchange } of this.#tallies.last?.counts ?? [])
      this.#inquiries.find((inquiry) => inquiry.read === read)?.take(exchange, writes);
    return this.#inquiries;
  }

  /** @throws HarnessError BAD_REQUESTS if a read keeps failing */
  async #tally(after: Tally["after"], quietMs: number): Promise<void> {
    const { last, lagsMs } = await this.#counter.awaitRest(quietMs);
    for (const [key, lagMs] of lagsMs)
      this.#lagsMs.set(key, Math.max(lagMs, this.#lagsMs.get(key) ?? 0));
    requireNumbers(this.#reader, last);
    this.#tallies = withTally(this.#tallies, after, last);
  }

  #require({ counts }: Snapshot): void {
    const reader = this.#reader;
    const tables = this.#tables;
    for (const { read, exchange, tables: names } of counts) {
      const own = tables.filter((table) => table.read === read);
      const stated = read.totals === "rows" ? [] : (read.totals ?? []);
      const uneven = stated.find(
        (path) => !own.some(({ name, isTouched }) => name === path && isTouched),
      );
      if (uneven !== undefined) {
        const total = totalsOf(this.#tallies.recorded).find(
          (it) => it.read === read.name && it.name === uneven,
        );
        const seen = total?.proofMoves.map((it) => `${signed(it.move)} for ${it.writes} writes`);
        const why = `${read.at}: writes do not move ${uneven} by the same step (${seen?.join(", then ") ?? "it does not change"})`;
        const hint =
          "Let each write change it by one fixed amount, and let nothing else change it. The reply must not come from a cache.";
        throw refusal(reader, why, [exchange], hint);
      }
      if (read.totals === "rows" && names.size === 0) {
        const why = `${read.at}: ${read.name} finds no table and no folder, even after the first writes`;
        throw refusal(reader, why, [exchange], "Correct the service or the path.");
      }
      const isShrinking = ({ others, allows }: Table): boolean =>
        allows.lossMs !== Number.POSITIVE_INFINITY &&
        others?.steps === undefined &&
        Boolean(others?.moves.some((move) => move < 0));
      const shrinking = own.filter(isShrinking).map(({ name }) => typedName(name));
      if (shrinking.length === 0) continue;
      const why = `${read.at}: without any fault, rows vanish from ${shrinking.join(", ")}`;
      throw refusal(
        reader,
        why,
        [],
        `If that is intended, put this above ${read.name}:\n# @allow loss ${shrinking.join(" ")}\n`,
      );
    }
    requireNames(reader, counts);
  }
}

/** @throws HarnessError BAD_REQUESTS if a read has failed */
export function requireNumbers(reader: Reader, snapshot: Snapshot): void {
  const failed = failedIn(snapshot);
  if (failed === undefined || reader.isClosed()) return;
  const { read, exchange, error } = failed;
  const why = `${read.at}: ${read.name} gives no numbers before any fault (${error})`;
  const hint =
    read.totals === "rows"
      ? "Check the service. If it needs no count, remove the request, or replace it by an EXEC."
      : "Correct the request or its @total.";
  throw refusal(reader, why, [exchange], hint);
}

/** A line for a table or a column that no read has would accept nothing. */
function requireNames(reader: Reader, counts: Snapshot["counts"]): void {
  const has = ({ read, tables }: Snapshot["counts"][number], name: string): boolean =>
    read.totals === "rows" ? tables.has(name) : Boolean(read.totals?.includes(name));
  for (const count of counts) {
    const { read, tables } = count;
    const isColumn = (name: string): boolean =>
      [...tables].some(([table, columns]) =>
        columns.some((column) => isWithin(name, table + column)),
      );
    const unknown = [
      ...read.allowedNames.filter(
        ({ name, isOfWrite }) => !(isOfWrite ? counts : [count]).some((it) => has(it, name)),
      ),
      ...read.ignoredNames.filter(
        ({ name }) => read.totals === "rows" && !has(count, name) && !isColumn(name),
      ),
    ];
    const [first] = unknown;
    if (first === undefined) continue;
    const what = read.ignoredNames.includes(first) ? "table or column" : "table or total";
    const why = `${first.at}: ${first.isOfWrite ? "no read has a" : `${read.name} has no`} ${what} named ${typedName(first.name)}`;
    throw refusal(reader, why, [count.exchange], "Correct the name.");
  }
}

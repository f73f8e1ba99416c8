/**
 * Lets writes take turns where the next would hide a loss. An overwritten value is read before each
 * write, and totals that no id settles are read around each outage. A client cannot tell which write
 * follows an outage: a proxy or a pool may hold its request until the outage is over.
 */
import { isServed, showsWrite } from "../../../check/requests/answers.ts";
import { Comparison } from "../../../check/requests/comparison.ts";
import type { Sighting } from "../../../record/request-details.ts";
import type { QuotedExchange } from "../../../record/story.ts";
import type { Ending } from "../../../rig/connection.ts";
import type { HttpSender } from "../../clients/http.ts";
import type { Read } from "../syntax/request.ts";
import type { Inquiry } from "./inquiry.ts";
import { quote } from "./quotes.ts";
import { LAG_MS, type Reader } from "./reader.ts";
import type { Write } from "./write.ts";

/** What is needed of the `Writer`. */
interface TurnTaker {
  readonly acknowledged: readonly Write[];
  has(id: number): boolean;
  writeOf(id: number): Write;
  sendNow(via: HttpSender, id: number): Promise<Ending>;
}

/** Undefined if no reading is due. Otherwise it resolves to why the write must wait, if it must. */
type ReadTotals = (hasFailed: boolean) => Promise<string | undefined> | undefined;

const POLL_MS = 20;
/** Bounds the quotes of replies without the last write. */
const QUOTES_MAX = 30;

export class Turns {
  /** For the writes whose value was not there, by their ids. */
  readonly quotes = new Map<number, readonly QuotedExchange[]>();
  readonly #reader: Reader;
  readonly #inquiries: readonly Inquiry[];
  readonly #writer: TurnTaker;
  readonly #readTotals: ReadTotals | undefined;
  readonly #comparisons = new Map<Inquiry, Comparison>();
  /** Each has one sighting for each read. */
  readonly #rounds: (readonly Sighting[])[] = [];
  /** After this long, a failing read no longer holds up the writes. */
  readonly #patienceMs: number;
  #queue: Promise<unknown> = Promise.resolve();
  #hasFailed = false;
  /** The last acknowledged write was a retry, which may have left an earlier value. */
  #wasRetry = false;
  /** Since when a read has failed with a reply, and since when the totals have failed. */
  #failingSinceMs: { value?: number | undefined; totals?: number | undefined } = {};

  /** @param inquiries those of overwritten values */
  constructor(
    reader: Reader,
    inquiries: readonly Inquiry[],
    writer: TurnTaker,
    readTotals?: ReadTotals,
  ) {
    this.#reader = reader;
    this.#inquiries = inquiries;
    this.#writer = writer;
    this.#readTotals = readTotals;
    this.#patienceMs = Math.max(reader.lagMs, LAG_MS);
  }

  /** Undefined unless the read is of an overwritten value. */
  sightingsOf(read: Read): readonly Sighting[] | undefined {
    const index = this.#inquiries.findIndex((inquiry) => inquiry.read === read);
    return index < 0 ? undefined : this.#rounds.flatMap((round) => round[index] ?? []);
  }

  /** Sends a write when its turn has come, and the reads have replied. */
  send(via: HttpSender, id: number): Promise<Ending> {
    const turn = this.#queue.then(async (): Promise<Ending> => {
      const beganAtMs = this.#reader.now();
      const totals = this.#readTotals?.(this.#hasFailed);
      const error = await this.#read(via, totals);
      this.#hasFailed ||= error !== undefined;
      if (error !== undefined) return { kind: "fail", error };
      const readUs = Math.round(1_000 * (this.#reader.now() - beganAtMs));
      const isRetry = this.#writer.has(id);
      const ending = await this.#writer.sendNow(via, id);
      this.#hasFailed = ending.kind !== "ok";
      if (ending.kind === "ok") this.#wasRetry = isRetry;
      if (ending.kind === "ok") this.#failingSinceMs = {};
      const hasRead = totals !== undefined || this.#inquiries.length > 0;
      return hasRead ? { ...ending, details: { ...ending.details, readUs } } : ending;
    });
    this.#queue = turn;
    return turn;
  }

  /** Call it when the faults begin. The answers until then are references. */
  endBaseline(): void {
    for (const inquiry of this.#inquiries) {
      const { description } = inquiry;
      const { stages } = description.proof;
      const seen = (this.sightingsOf(inquiry.read) ?? []).filter((it) => it.shown === it.last);
      const whole = seen.map(({ answer }) => answer).filter((it) => showsWrite(it, description));
      inquiry.learn({ stages: stages.with(-1, [...(stages.at(-1) ?? []), ...whole]) });
    }
    this.#comparisons.clear();
  }

  /** The last reading. Call it when the load has stopped, and before any other write. */
  async finish(): Promise<void> {
    const reader = this.#reader;
    await this.#queue;
    const untilMs = reader.now() + this.#patienceMs;
    while (
      (await this.#read(reader.via, this.#readTotals?.(this.#hasFailed))) !== undefined &&
      reader.now() < untilMs
    ) {
      if (reader.isClosed()) return;
      await reader.pause(POLL_MS);
    }
  }

  /** @returns why the write must wait */
  async #read(via: HttpSender, reading: ReturnType<ReadTotals>): Promise<string | undefined> {
    const failed = (await this.#readValues(via)).find(({ answer }) => !isServed(answer))?.answer;
    const error = await reading;
    const nowMs = this.#reader.now();
    const { value = nowMs, totals = nowMs } = this.#failingSinceMs;
    this.#failingSinceMs = {
      value: failed?.status ? value : undefined,
      totals: error ? totals : undefined,
    };
    if (failed !== undefined && !(failed.status && nowMs - value > this.#patienceMs))
      return failed.error ?? "no reply";
    return nowMs - totals > this.#patienceMs ? undefined : error;
  }

  /** Asks again while the reads lag behind the last write, or behind each other. */
  async #readValues(via: HttpSender): Promise<readonly Sighting[]> {
    const reader = this.#reader;
    const writer = this.#writer;
    const last = writer.acknowledged.at(-1);
    if (last === undefined || this.#inquiries.length === 0) return [];
    const writeOf = (id: number): Write =>
      writer.has(id) ? writer.writeOf(id) : { id, picked: new Map() };
    const ask = (): Promise<Sighting[]> =>
      Promise.all(this.#inquiries.map((it) => it.askLatest(via, last, writeOf)));
    const isOld = ({ shown }: Sighting): boolean =>
      shown === null ||
      (Number(shown) < last.id && !writeOf(Number(shown)).isOpen && !this.#wasRetry);
    const isStale = (round: readonly Sighting[]): boolean =>
      round.every(({ answer }) => isServed(answer)) &&
      round.some((it) => isOld(it) || it.shown !== round[0]?.shown);
    const earlier = this.#rounds.at(-1) ?? [];
    const hasWaited = earlier[0]?.last === `${last.id}` && isStale(earlier);
    // After an outage, a wait would count as downtime, so only a read that is known to lag gets one.
    const mayLag = !this.#hasFailed || this.#inquiries.some(({ habits }) => habits.isLagging);
    const untilMs = reader.now() + (mayLag && !hasWaited ? reader.lagMs : 0);
    let round = await ask();
    while (isStale(round) && reader.now() < untilMs && !reader.isClosed()) {
      await reader.pause(POLL_MS);
      round = await ask();
      for (const { habits } of this.#inquiries) habits.isLagging ||= !isStale(round);
    }
    if (JSON.stringify(round) !== JSON.stringify(earlier)) this.#rounds.push(round);
    this.#keepQuotes(round, isStale(round));
    return round;
  }

  #keepQuotes(round: readonly Sighting[], isStale: boolean): void {
    const quotes = this.#inquiries.flatMap((inquiry, index) => {
      const { answer, last, shown } = round[index] ?? {};
      const comparison = this.#comparisons.get(inquiry) ?? new Comparison(inquiry.description);
      this.#comparisons.set(inquiry, comparison);
      const isWrong =
        answer?.status &&
        (comparison.findingOf(answer).fate !== "whole" || (isStale && shown !== last));
      return isWrong && inquiry.last ? quote(inquiry.last, this.#reader) : [];
    });
    // A read that has failed may yet succeed, and its last reply then counts.
    const isFinal = (id: number): boolean =>
      this.#rounds
        .slice(-2, -1)
        .some((earlier) => earlier.every((it) => it.last === `${id}` && isServed(it.answer))) &&
      this.quotes.has(id);
    const ids = round.flatMap(({ last, shown }) => [Number(last), Number(shown ?? last)]);
    for (const id of ids.filter((it) => this.#writer.has(it) && !isFinal(it))) {
      this.quotes.delete(id);
      if (quotes.length > 0 && this.quotes.size < QUOTES_MAX) this.quotes.set(id, quotes);
    }
  }
}

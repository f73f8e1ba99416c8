/**
 * Checks a value that each write overwrites. The next write would hide a loss, so writes take turns,
 * and the value is read before each. A client cannot tell which write follows an outage: a proxy or
 * a pool may hold its request until the outage is over.
 */
import { isServed, showsWrite } from "../../../check/requests/answers.ts";
import { Comparison } from "../../../check/requests/comparison.ts";
import type { ReadAnswer } from "../../../record/request-details.ts";
import type { QuotedExchange } from "../../../record/story.ts";
import type { Ending } from "../../../rig/connection.ts";
import type { HttpSender } from "../../clients/http.ts";
import { idsIn } from "../ids.ts";
import { askAll, awaitShown } from "./drain.ts";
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

const POLL_MS = 20;
/** Bounds the quotes of replies without the last write. */
const QUOTES_MAX = 30;

export class Turns {
  readonly inquiries: readonly Inquiry[];
  /** For the writes whose value was not there, by their ids. */
  readonly quotes = new Map<number, readonly QuotedExchange[]>();
  readonly baseline = new Map<Inquiry, readonly ReadAnswer[]>();
  readonly #reader: Reader;
  readonly #writer: TurnTaker;
  readonly #comparisons: ReadonlyMap<Inquiry, Comparison>;
  /** The writes besides the last acknowledged one that a read may show. */
  readonly #unknown = new Map<number, Write>();
  /** Those of them that have taken effect. The next acknowledged write replaces them for good. */
  readonly #replaceable = new Set<number>();
  /** After this long, a failing read no longer holds up the writes. */
  readonly #patienceMs: number;
  #queue: Promise<unknown> = Promise.resolve();
  #hasFailed = false;
  /** Since when a read has failed with a reply. */
  #failingSinceMs: number | undefined;

  constructor(reader: Reader, inquiries: readonly Inquiry[], writer: TurnTaker) {
    this.#reader = reader;
    this.inquiries = inquiries;
    this.#writer = writer;
    this.#comparisons = new Map(inquiries.map((it) => [it, new Comparison(it.description)]));
    this.#patienceMs = Math.max(reader.lagMs, LAG_MS);
  }

  /** Sends a write when its turn has come, and the reads have replied. */
  send(via: HttpSender, id: number): Promise<Ending> {
    const turn = this.#queue.then(async (): Promise<Ending> => {
      const beganAtMs = this.#reader.now();
      const error = await this.#read(via);
      if (error !== undefined) {
        this.#hasFailed = true;
        return { kind: "fail", error };
      }
      const readUs = Math.round(1_000 * (this.#reader.now() - beganAtMs));
      const isRetry = this.#writer.has(id);
      const ending = await this.#writer.sendNow(via, id);
      this.#note(id, ending, isRetry);
      return { ...ending, details: { ...ending.details, readUs } };
    });
    this.#queue = turn;
    return turn;
  }

  /** Call it when the faults begin. The answers until then are references. */
  endBaseline(): void {
    for (const inquiry of this.inquiries)
      this.baseline.set(inquiry, [...inquiry.answers.values()].filter(isServed));
  }

  /** The last reading. Call it when the load has stopped, and before any other write. */
  async finish(): Promise<void> {
    const reader = this.#reader;
    await this.#queue;
    const untilMs = reader.now() + this.#patienceMs;
    while ((await this.#read(reader.via)) !== undefined && reader.now() < untilMs) {
      if (reader.isClosed()) return;
      await reader.pause(POLL_MS);
    }
  }

  #note(id: number, { kind }: Ending, isRetry: boolean): void {
    this.#hasFailed = kind !== "ok";
    this.#failingSinceMs = undefined;
    if (kind === "info") this.#unknown.set(id, this.#writer.writeOf(id));
    if (kind !== "ok") return;
    this.#unknown.delete(id);
    // A retry may be answered from its key, and leave the value of a later write.
    const before = isRetry ? this.#writer.acknowledged.at(-2) : undefined;
    if (before !== undefined) {
      this.#unknown.set(before.id, before);
      this.#replaceable.add(before.id);
      return;
    }
    for (const replaced of this.#replaceable) this.#unknown.delete(replaced);
    this.#replaceable.clear();
  }

  /** @returns why the write must wait */
  async #read(via: HttpSender): Promise<string | undefined> {
    const last = this.#writer.acknowledged.at(-1);
    if (last === undefined) return undefined;
    const replies = await Promise.all(this.inquiries.map((it) => this.#ask(it, via, last)));
    const failed = replies.map(({ answer }) => answer).find(isFailing);
    const open = replies.find(({ shown }) => shown?.isOpen)?.shown;
    if (open !== undefined && !failed && replies.length > 1) await this.#compare(open);
    const nowMs = this.#reader.now();
    this.#failingSinceMs = failed?.status ? (this.#failingSinceMs ?? nowMs) : undefined;
    const isGivenUp = nowMs - (this.#failingSinceMs ?? nowMs) > this.#patienceMs;
    return failed === undefined || isGivenUp ? undefined : (failed.error ?? "no reply");
  }

  /** If one read shows a write without an acknowledgement, all must. */
  async #compare(open: Write): Promise<void> {
    const { inquiries } = this;
    const patienceMs = inquiries.some(({ habits }) => habits.isLagging) ? this.#reader.lagMs : 0;
    await askAll(inquiries, () => [open]);
    await awaitShown({ reader: this.#reader, inquiries, patienceMs }, [open]);
    for (const inquiry of inquiries)
      if (inquiry.last !== null && !inquiries.every((it) => it.shows(open)))
        this.#keepQuote(inquiry, open, quote(inquiry.last, this.#reader));
  }

  async #ask(inquiry: Inquiry, via: HttpSender, last: Write): ReturnType<Inquiry["askLatest"]> {
    const reader = this.#reader;
    const { description, habits } = inquiry;
    // A write of Faultline's own, as in the test of a login, is newer than the last one.
    const otherOf = (id: number): Write | undefined =>
      this.#unknown.get(id) ??
      (id > last.id && !this.#writer.has(id) ? { id, picked: new Map() } : undefined);
    const ask = (): ReturnType<Inquiry["askLatest"]> => inquiry.askLatest(via, last, otherOf);
    // After an outage, a wait would count as downtime, so only a read that is known to lag gets one.
    const untilMs = reader.now() + (this.#hasFailed && !habits.isLagging ? 0 : reader.lagMs);
    const earlier = inquiry.answers.get(last.id);
    const isKnownWrong = earlier && !isFailing(earlier) && !showsWrite(earlier, description);
    let { answer, shown } = await ask();
    const isStale = (): boolean => !isFailing(answer) && shown === undefined && !isKnownWrong;
    while (isStale() && reader.now() < untilMs && !reader.isClosed()) {
      await reader.pause(POLL_MS);
      ({ answer, shown } = await ask());
      habits.isLagging ||= shown !== undefined;
    }
    if (shown !== undefined && shown !== last) this.#replaceable.add(shown.id);
    if (isKnownWrong) return { answer, shown };
    const isGone = shown === undefined && !isFailing(answer);
    for (const { id } of isGone ? this.#undoneBy(inquiry) : [last]) inquiry.answers.set(id, answer);
    const isWrong =
      answer.status !== null && this.#comparisons.get(inquiry)?.findingOf(answer).fate !== "whole";
    if (!isWrong) this.#keepQuote(inquiry, last, undefined);
    else if (inquiry.last !== null) this.#keepQuote(inquiry, last, quote(inquiry.last, reader));
    return { answer, shown };
  }

  /** The acknowledged writes after the one that the last reply shows, or all if it shows none. */
  #undoneBy({ last }: Inquiry): readonly Write[] {
    const { acknowledged } = this.#writer;
    const ids = idsIn(last?.reply?.body ?? "");
    const shownId = Math.max(0, ...ids);
    const later = acknowledged.findLastIndex(({ id }) => id <= shownId) + 1;
    return acknowledged.slice(Math.min(later, acknowledged.length - 1));
  }

  #keepQuote({ read }: Inquiry, { id }: Write, quoted: QuotedExchange | undefined): void {
    const others = (this.quotes.get(id) ?? []).filter(({ name }) => name !== read.name);
    const all = quoted === undefined ? others : [...others, quoted];
    this.quotes.delete(id);
    if (all.length > 0 && this.quotes.size < QUOTES_MAX) this.quotes.set(id, all);
  }
}

/** The application may still be starting. A proxy replies with 404 until it knows its backend. */
function isFailing(answer: ReadAnswer): boolean {
  return !isServed(answer);
}

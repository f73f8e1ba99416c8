/**
 * Asks one read of a `.http` request file for writes, and keeps its last answer for each. The read
 * either fetches one write, or is a listing that returns them all. `drain` keeps asking while the
 * application's queues empty. What an answer means is left to harness/check/requests.
 */
import { showsWrite, wholeRangeOf } from "../../../check/requests/showing.ts";
import type { ReadAnswer, ReadDescription } from "../../../record/request-details.ts";
import { hasErrors, isSuccess, resultsOf } from "../syntax/expectations.ts";
import type { Read } from "../syntax/request.ts";
import { type Reference, render, renderBytes } from "../syntax/variables.ts";
import { lacking, type Write } from "./application.ts";
import type { Exchange } from "./exchange.ts";
import { idsIn, type Listing, listingOf, nextId, otherKeyThan } from "./ids.ts";
import type { Habits } from "./lessons.ts";
import { cleaned, valuesAgainstRules } from "./quotes.ts";
import { IN_FLIGHT, inParallel, READ_TIMEOUT_MS, type Reader } from "./reader.ts";
import { likenessOf } from "./reply-shape.ts";

/** Stands for the write in the question to an invariant. */
export const NO_WRITE: Write = { id: 0, picked: new Map() };

/** While writes keep appearing, `drain` waits at most this multiple of its `patienceMs`. */
export const DRAINS_MAX = 12;
/** Between rounds of reads. It doubles, since most queues are only a moment behind. */
const PAUSE_MS = { first: 50, max: 1_000 } as const;
/** An error quotes this much of a reply. */
const BODY_MAX = 120;
/** Even the slowest of many reads gets this many requests at a time. */
const LANES_MIN = 2;

export class Inquiry {
  readonly read: Read;
  readonly habits: Habits;
  /** By the write's id. */
  readonly answers = new Map<number, ReadAnswer>();
  listing: Listing = { counts: new Map(), rows: 0 };
  /** A new row has pushed an old one out of the listing, which therefore has a size limit. */
  hasDisplaced = false;
  last: Exchange | null = null;
  /** Called after each request for one write. */
  onRead: (() => void) | undefined;
  readonly #reader: Reader;
  /** The values that the read takes from a write. */
  readonly #needs: readonly Reference[];

  constructor(reader: Reader, read: Read) {
    this.read = read;
    this.habits = reader.application.habitsOf(read);
    this.#reader = reader;
    this.#needs = read.parts.flatMap((part) => (part.from === "write" ? part : []));
  }

  /** What the proof has learnt so far. */
  get description(): ReadDescription {
    return this.habits.description;
  }

  /** False if the write's replies lack a value that the read needs. */
  canAsk({ picked }: Write): boolean {
    return this.#needs.every((part) => picked.has(part));
  }

  /** The parts of the request that depend on the write. */
  addressOf({ id, picked }: Write): string {
    const key = this.read.parts.filter(({ from }) => from === "id" || from === "write");
    return render(key, id, picked);
  }

  /** Like this write, but with an id and keys that the application has never seen. */
  unwrittenLike(write: Write): Write {
    const id = nextId();
    const keysWith = (change: (value: string) => string): Write["picked"] =>
      new Map([...write.picked].map(([part, value]) => [part, change(value)]));
    const unwritten = { id, picked: keysWith((value) => value.replaceAll(`${write.id}`, `${id}`)) };
    const isNew = this.addressOf(unwritten) !== this.addressOf(write);
    return isNew ? unwritten : { id, picked: keysWith(otherKeyThan) };
  }

  /** Whether its last answer shows something of the write. */
  shows({ id }: Write): boolean {
    const answer = this.answers.get(id);
    return answer !== undefined && showsWrite(answer, this.description);
  }

  answersFor(writes: readonly Write[]): readonly ReadAnswer[] {
    return writes.flatMap(({ id }) => this.answers.get(id) ?? []);
  }

  /** Asks for each write once. */
  async ask(writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    if (writes.length === 0) return;
    if (this.read.by === "listing") return this.#send(writes);
    const lanes = Math.max(LANES_MIN, Math.floor(IN_FLIGHT / reader.application.file.reads.length));
    let repliedAt = reader.now();
    const askOne = async (write: Write): Promise<void> => {
      const missing = this.#needs.find((part) => !write.picked.has(part));
      // Waiting for every read of a silent application to time out could take hours.
      const isSilent = reader.isClosed() || reader.now() > repliedAt + READ_TIMEOUT_MS;
      if (missing === undefined && !isSilent) {
        await this.#send([write]);
        if (this.answers.get(write.id)?.status !== null) repliedAt = reader.now();
      } else {
        const error = missing ? lacking(missing) : (this.last?.failure?.error ?? "no reply");
        this.answers.set(write.id, {
          status: null,
          holds: [],
          count: 0,
          error,
          ...(missing && { doubt: error }),
        });
      }
      this.onRead?.();
    };
    await inParallel(writes, askOne, lanes);
  }

  /**
   * Asks twice where a count has risen, and keeps the lower one. A page may show a random entry
   * beside the others.
   */
  async askForLeast(writes: readonly Write[]): Promise<void> {
    const countOf = ({ id }: Write): number => this.answers.get(id)?.count ?? 0;
    const before = writes.map(countOf);
    await this.ask(writes);
    const risen = writes.filter((write, index) => countOf(write) > (before[index] ?? 0));
    const first = risen.map(({ id }) => [id, this.answers.get(id)] as const);
    await this.ask(risen);
    for (const [id, answer] of first)
      if (answer !== undefined && answer.count < (this.answers.get(id)?.count ?? 0))
        this.answers.set(id, answer);
  }

  /** One request, which answers for all of these writes. */
  async #send(writes: readonly Write[]): Promise<void> {
    const { application, via } = this.#reader;
    const exchange = await application.read(via, this.read, writes[0] ?? NO_WRITE);
    const { reply, failure } = exchange;
    this.last = exchange;
    const isListing = this.read.by === "listing";
    if (isListing && failure === null) this.#takeListing(listingOf(reply?.body ?? ""));
    const common = this.#answerIn(exchange);
    for (const { id, doubt } of writes) {
      const rows = failure === null ? (this.listing.counts.get(id) ?? 0) : 0;
      const count = isListing ? rows : idsIn(reply?.body ?? "").filter((it) => it === id).length;
      const isDoubted = doubt !== undefined && this.read.by === "reply";
      this.answers.set(id, { ...common, count, ...(isDoubted && { doubt }) });
    }
  }

  #answerIn(exchange: Exchange): Omit<ReadAnswer, "count"> {
    const { request, id, values, reply, failure } = exchange;
    const { expectation, content } = this.read;
    // The reply may be that of a setup that had to be sent first.
    if (reply === null || request !== this.read)
      return { status: null, holds: [], error: this.#reader.hideSecrets(failure?.error ?? "") };
    const holds = resultsOf(reply, expectation, exchange);
    if (content) holds.push(reply.bytes?.equals(renderBytes(content, id, values)) ?? false);
    const isEmpty = isSuccess(reply.status) && !/[^\0]/.test(reply.body);
    if (failure === null) return { status: reply.status, holds, ...(isEmpty && { isEmpty }) };
    const found = valuesAgainstRules(exchange, this.#reader).map(([, value]) => value);
    const said = cleaned(reply.body, this.#reader).slice(0, BODY_MAX);
    const isLikeAbsent = this.habits.absentReplies.some((samples) => likenessOf(...samples)(reply));
    return {
      status: reply.status,
      holds,
      error: said === "" ? failure.error : `${failure.error}: ${said}`,
      ...(found.length > 0 && { found }),
      ...(hasErrors(reply) && { hasErrors: true }),
      ...(isLikeAbsent && { isLikeAbsent }),
    };
  }

  #takeListing(listing: Listing): void {
    const before = this.listing.counts;
    const { least } = wholeRangeOf(this.description);
    const hasNew = [...listing.counts.keys()].some((id) => !before.has(id));
    const hasDropped = [...before].some(
      ([id, rows]) => (listing.counts.get(id) ?? 0) < Math.min(rows, least),
    );
    this.hasDisplaced ||= hasNew && hasDropped;
    this.listing = listing;
  }
}

/** The writes for which each read has yet to give the answer that is awaited. */
export type Pending = (inquiry: Inquiry) => readonly Write[];

export async function askAll(inquiries: readonly Inquiry[], pending: Pending): Promise<void> {
  const questions = inquiries.map((inquiry) => [inquiry, pending(inquiry)] as const);
  await Promise.all(questions.map(([inquiry, writes]) => inquiry.ask(writes)));
}

export interface Wait {
  readonly reader: Reader;
  readonly inquiries: readonly Inquiry[];
  /** Default: the reader's `lagMs`. */
  readonly patienceMs?: number;
  /** Called before each pause. */
  readonly onWait?: (leftMs: number) => void;
}

/**
 * Asks until nothing is pending, or the pending writes have not become fewer for `patienceMs`.
 * @returns false if it gave up while they were still becoming fewer
 */
export async function drain(wait: Wait, pending: Pending): Promise<boolean> {
  const { reader, inquiries, patienceMs = reader.lagMs, onWait } = wait;
  let fewest = Number.POSITIVE_INFINITY;
  let progressAt = 0;
  let deadline = Number.POSITIVE_INFINITY;
  for (let pauseMs: number = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)) {
    const began = reader.now();
    await askAll(inquiries, pending);
    const left = inquiries.reduce((sum, inquiry) => sum + pending(inquiry).length, 0);
    if (left < fewest) progressAt = reader.now();
    fewest = Math.min(fewest, left);
    if (left === 0 || reader.isClosed() || began >= progressAt + patienceMs) return true;
    deadline = Math.min(deadline, reader.now() + DRAINS_MAX * patienceMs);
    if (progressAt > deadline) return false;
    onWait?.(Math.max(0, progressAt + patienceMs - reader.now()));
    await reader.pause(pauseMs);
  }
}

/** Waits until each read shows something of these writes. */
export function awaitShown(wait: Wait, writes: readonly Write[]): Promise<boolean> {
  return drain(wait, (inquiry) => writes.filter((it) => inquiry.canAsk(it) && !inquiry.shows(it)));
}

export function distinct(answers: readonly ReadAnswer[]): readonly ReadAnswer[] {
  const keyOf = ({ status, holds, count, isEmpty }: ReadAnswer): string =>
    [status, holds, count, isEmpty].join();
  return [...new Map(answers.map((answer) => [keyOf(answer), answer])).values()];
}

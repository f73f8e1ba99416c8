/**
 * Asks one read of a `.http` request file for writes, and keeps its last answer for each. The read
 * either fetches one write, or is a listing that returns them all. What an answer means is left to
 * harness/check/requests.
 */
import pMap from "p-map";
import { showsWrite } from "../../../check/requests/answers.ts";
import { countsOf } from "../../../check/shared/stats.ts";
import type {
  ReadAnswer,
  ReadDescription,
  ReadNotes,
  ReadProof,
} from "../../../record/request-details.ts";
import { idsIn, nextId, otherKeyThan } from "../ids.ts";
import { Reduction } from "../replies/reduction.ts";
import { rowsIn, treeOf } from "../replies/tree.ts";
import type { Read } from "../syntax/request.ts";
import { type Reference, render } from "../syntax/variables.ts";
import { outlineOf } from "./answer.ts";
import { lacking } from "./application.ts";
import { readAfterSources, takenFromReads, withSources } from "./chained-reads.ts";
import type { Exchange } from "./exchange.ts";
import type { Habits } from "./lessons.ts";
import { IN_FLIGHT, READ_TIMEOUT_MS, type Reader } from "./reader.ts";
import type { Write } from "./write.ts";

/** Stands for the write in the question to an invariant. */
export const NO_WRITE: Write = { id: 0, picked: new Map() };

/** Even the slowest of many reads gets this many requests at a time. */
const LANES_MIN = 2;
/** These bound the earlier answers that are kept. */
const WATCHED = { writes: 12, answers: 8 } as const;

export interface Listing {
  /** How often it has each id. */
  readonly counts: ReadonlyMap<number, number>;
  readonly rows: number;
}

export function entriesIn({ counts }: Listing): number {
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}

export class Inquiry {
  readonly read: Read;
  readonly habits: Habits;
  /** By the write's id. */
  readonly answers = new Map<number, ReadAnswer>();
  listing: Listing = { counts: new Map(), rows: 0 };
  /** A reading of the listing had new rows and lacked old ones, so it has a size limit. */
  hasDisplaced = false;
  last: Exchange | null = null;
  /** Called after each request for one write. */
  onRead: (() => void) | undefined;
  readonly #reader: Reader;
  readonly #reduction: Reduction;
  /** The values that the read takes from a write. */
  readonly #needs: readonly Reference[];
  /** The answers that a later one has replaced, by the id of a watched write. */
  readonly #earlier = new Map<number, ReadAnswer[]>();

  constructor(reader: Reader, read: Read) {
    this.read = read;
    this.habits = reader.application.habitsOf(read);
    this.#reader = reader;
    this.#reduction = new Reduction(reader.application.sentTexts, (text) =>
      reader.hideSecrets(text),
    );
    this.#needs = read.ownParts.flatMap((part) => (part.from === "write" ? part : []));
  }

  /** What the proof has learnt so far. */
  get description(): ReadDescription {
    return this.habits.description;
  }

  /** Adds to what the proof has learnt. */
  learn(proof: Partial<ReadProof>, notes: ReadNotes = {}): void {
    const { description } = this;
    this.habits.description = {
      ...description,
      proof: { ...description.proof, ...proof },
      notes: { ...description.notes, ...notes },
    };
  }

  /** False if the write's replies lack a value that the read needs. */
  canAsk({ picked }: Write): boolean {
    return this.#needs.every((part) => picked.has(part));
  }

  /** The parts of the request that depend on the write. */
  addressOf({ id, picked }: Write): string {
    return render(this.read.ownParts, id, picked);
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

  /** Two samples, since an error may have words that change. Empty for a listing. */
  async askUnwritten(like: Write): Promise<readonly ReadAnswer[]> {
    if (this.read.ownParts.length === 0) return [];
    const known = await withSources(this.#reader, this.read, like);
    const unwritten = (): Write => {
      const write = this.unwrittenLike(like);
      // The earlier reads would find nothing for it, so their values are made up too.
      const taken = takenFromReads(this.read).map(
        (part) => [part, otherKeyThan(known.picked.get(part) ?? "0")] as const,
      );
      return { ...write, picked: new Map([...write.picked, ...taken]) };
    };
    const asked = [unwritten(), unwritten()];
    await this.ask(asked);
    return this.answersFor(asked).filter(({ status }) => status !== null);
  }

  /** Whether its last answer shows something of the write. */
  shows({ id }: Write): boolean {
    const answer = this.answers.get(id);
    return answer !== undefined && showsWrite(answer, this.description);
  }

  answersFor(writes: readonly Write[]): readonly ReadAnswer[] {
    return writes.flatMap(({ id }) => this.answers.get(id) ?? []);
  }

  /** Keeps the earlier answers of the first few writes, which show the stages of a write. */
  watch(writes: readonly Write[]): void {
    for (const { id } of writes)
      if (this.#earlier.size < WATCHED.writes && !this.#earlier.has(id)) this.#earlier.set(id, []);
  }

  /** Continues to watch the oldest writes of the proof. */
  resume(oldest: readonly Write[]): void {
    const { whole, young } = this.description.proof;
    this.#earlier.set(NO_WRITE.id, [...young]);
    this.watch(oldest);
    for (const [index, answer] of whole.entries()) {
      const write = oldest[index];
      if (write !== undefined) this.answers.set(write.id, answer);
    }
  }

  get earlier(): readonly ReadAnswer[] {
    return [...this.#earlier.values()].flat();
  }

  /** Asks for each write once. */
  async ask(writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    if (writes.length === 0) return;
    if (this.description.by === "latest") return this.#askEachAsLatest(writes);
    if (this.read.ownParts.length === 0) return this.#askListing(writes);
    const lanes = Math.max(LANES_MIN, Math.floor(IN_FLIGHT / reader.application.file.reads.length));
    let repliedAt = reader.now();
    const askOne = async (write: Write): Promise<void> => {
      const missing = this.#needs.find((part) => !write.picked.has(part));
      // Waiting for every read of a silent application to time out could take hours.
      const isSilent = reader.isClosed() || reader.now() > repliedAt + READ_TIMEOUT_MS;
      if (missing === undefined && !isSilent) {
        await this.#askById(write);
        if (this.answers.get(write.id)?.status !== null) repliedAt = reader.now();
      } else {
        const error = missing ? lacking(missing) : (this.last?.failure?.error ?? "no reply");
        const doubt = missing && { doubt: error };
        this.answers.set(write.id, { status: null, holds: [], values: [], error, ...doubt });
      }
      this.onRead?.();
    };
    await pMap(writes, askOne, { concurrency: lanes });
  }

  /**
   * Asks a read that shows only one write. It keeps no answer.
   * @param otherOf gives the write of an id that may have come after the last one
   * @returns the answer for the write that the reply shows, or else for the last one
   */
  async askLatest(
    via: Reader["via"],
    last: Write,
    otherOf: (id: number) => Write | undefined,
  ): Promise<{ readonly answer: ReadAnswer; readonly shown: Write | undefined }> {
    const exchange = await this.#send(NO_WRITE, via);
    const ids = idsIn(exchange.reply?.body ?? "");
    const shown = ids.includes(last.id) ? last : ids.flatMap((id) => otherOf(id) ?? [])[0];
    return { answer: this.#answerOf(exchange, shown ?? last), shown };
  }

  async #askEachAsLatest(writes: readonly Write[]): Promise<void> {
    const exchange = await this.#send(NO_WRITE);
    for (const write of writes) this.#keep(write.id, this.#answerOf(exchange, write));
  }

  async #send(write: Write, via = this.#reader.via): Promise<Exchange> {
    const exchange = await readAfterSources({ ...this.#reader, via }, this.read, write);
    this.last = exchange;
    return exchange;
  }

  async #askById(write: Write): Promise<void> {
    const exchange = await this.#send(write);
    const { request, reply } = exchange;
    // What an earlier read says of the write stands for this one too.
    const isUnasked = request !== this.read && "by" in request && reply !== null;
    if (isUnasked) this.answers.delete(write.id);
    else this.#keep(write.id, this.#answerOf(exchange, write));
  }

  #answerOf(exchange: Exchange, { id, drawn, doubt, picked }: Write): ReadAnswer {
    const { reply, failure } = exchange;
    // An error may repeat the key that was asked for.
    const taken = takenFromReads(this.read).map((part) => exchange.values.get(part));
    const all = [...this.#needs.map((part) => picked.get(part)), ...taken];
    const keys = failure === null ? [] : all.flatMap((key) => key ?? []);
    const subject = { id, drawn, keys: Number(reply?.status) < 300 ? [] : keys };
    const outline = outlineOf(this.read, exchange, this.#reader, (path, text) =>
      this.#reduction.textOf(path, text, subject),
    );
    const isOwn = reply !== null && outline.status !== null;
    const values = isOwn ? this.#reduction.ofWrite(treeOf(reply), subject) : [];
    const isDoubted = doubt !== undefined && this.read.by === "reply";
    return { ...outline, values, ...(isDoubted && { doubt }) };
  }

  async #askListing(writes: readonly Write[]): Promise<void> {
    const exchange = await this.#send(writes[0] ?? NO_WRITE);
    const { reply, failure } = exchange;
    const outline = outlineOf(this.read, exchange, this.#reader, (path, text) =>
      this.#reduction.textOf(path, text, NO_WRITE),
    );
    const tree = reply !== null && failure === null ? treeOf(reply) : undefined;
    const rows = tree === undefined ? [] : this.#reduction.ofListing(tree, writes);
    for (const [index, { id }] of writes.entries())
      this.#keep(id, { ...outline, values: rows[index] ?? [] });
    if (tree === undefined) return;
    const before = this.listing.counts;
    const counts = countsOf(idsIn(reply?.body ?? ""));
    const hasNew = [...counts.keys()].some((id) => !before.has(id));
    this.hasDisplaced ||= hasNew && [...before.keys()].some((id) => !counts.has(id));
    this.listing = { counts, rows: rowsIn(tree) || counts.size };
  }

  #keep(id: number, answer: ReadAnswer): void {
    const earlier = id === NO_WRITE.id ? undefined : this.#earlier.get(id);
    const before = this.answers.get(id);
    this.answers.set(id, answer);
    if (earlier === undefined || before === undefined || before.status === null) return;
    if (JSON.stringify(before) === JSON.stringify(answer)) return;
    // A reply that changes with every reading must not crowd out its later stages.
    const place = earlier.length < WATCHED.answers ? earlier.length : this.#leastTelling(earlier);
    earlier.splice(place, 1);
    earlier.push(before);
  }

  /** The place of the earlier answer that differs least from the one before it. */
  #leastTelling(earlier: readonly ReadAnswer[]): number {
    const texts = earlier.map(({ values }) => new Set(values.map((it) => JSON.stringify(it))));
    const news = texts.map((own, index) => [...own].filter((it) => !texts[index - 1]?.has(it)));
    return news.reduce(
      (least, own, index) => (own.length <= (news[least]?.length ?? 0) ? index : least),
      1,
    );
  }
}

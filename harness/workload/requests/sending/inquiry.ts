/**
 * Asks one read of a `.http` request file for writes, and keeps its last answer for each. The read
 * either fetches one write, or is a listing that returns them all. What an answer means is left to
 * harness/check/requests.
 */
import { isDeepStrictEqual } from "node:util";
import pMap from "p-map";
import { showsWrite } from "../../../check/requests/answers.ts";
import { countsOf } from "../../../check/shared/stats.ts";
import type {
  ReadAnswer,
  ReadDescription,
  ReadNotes,
  ReadProof,
  Sighting,
} from "../../../record/request-details.ts";
import { lookIn } from "../commands/perform.ts";
import { idsIn, nextId, otherKeyThan } from "../ids.ts";
import { Reduction } from "../replies/reduction.ts";
import { rowsIn, treeOf, treeOfLook } from "../replies/tree.ts";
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

  /** Replaces the proof's answers at one stage. A negative one counts from the end. */
  learnStage(stage: number, answers: readonly ReadAnswer[]): void {
    this.learn({ stages: this.description.proof.stages.with(stage, answers) });
  }

  /** False if the write's replies lack a value that the read needs. */
  canAsk({ picked }: Write): boolean {
    return this.#needs.every((part) => picked.has(part));
  }

  askable(writes: readonly Write[]): readonly Write[] {
    return writes.filter((write) => this.canAsk(write));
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

  /** Asks for each write once. */
  async ask(writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    if (writes.length === 0) return;
    if (this.description.by === "latest") return this.#askEachAsLatest(writes);
    const via = this.read.by === "rows" ? reader.countVia : reader.via;
    if (this.read.ownParts.length === 0) return this.take(await this.#send(NO_WRITE, via), writes);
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

  /** Asks a read that shows only one write. It keeps no answer. */
  async askLatest(
    via: Reader["via"],
    last: Write,
    writeOf: (id: number) => Write,
  ): Promise<Sighting> {
    const exchange = await this.#send(NO_WRITE, via);
    const ids = idsIn(exchange.reply?.body ?? "");
    const shown = ids.includes(last.id) || ids.length === 0 ? last : writeOf(Math.max(...ids));
    const answer = this.#answerOf(exchange, shown);
    return { last: `${last.id}`, shown: ids.length === 0 ? null : `${shown.id}`, answer };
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
    const subject = { id, drawn, keys: Number(reply?.status) < 300 ? undefined : keys };
    const outline = outlineOf(this.read, exchange, this.#reader, (path, text) =>
      this.#reduction.textOf(path, text, subject),
    );
    const isOwn = reply !== null && outline.status !== null;
    const values = isOwn ? this.#reduction.ofWrite(treeOf(reply), subject) : [];
    const isDoubted = doubt !== undefined && this.read.by === "reply";
    return { ...outline, values, ...(isDoubted && { doubt }) };
  }

  /** An answer that is the same stays the same object, so that it is not compared again. */
  #keep(id: number, answer: ReadAnswer): void {
    if (!isDeepStrictEqual(this.answers.get(id), answer)) this.answers.set(id, answer);
  }

  /** Keeps what the reply of a listing or a `COUNT` has of these writes. */
  take(exchange: Exchange, writes: readonly Write[]): void {
    const { reply, failure } = exchange;
    const outline = outlineOf(this.read, exchange, this.#reader, (path, text) =>
      this.#reduction.textOf(path, text, NO_WRITE),
    );
    const look = reply && lookIn(reply);
    const tree = look
      ? treeOfLook(look, this.#reader.hideSecrets)
      : reply && !failure && treeOf(reply);
    const rows = tree ? this.#reduction.ofListing(tree, writes) : [];
    for (const [index, { id }] of writes.entries()) {
      // The `@expect` of a `COUNT` states an invariant, and says nothing about a write.
      const own = look && id !== NO_WRITE.id ? { status: outline.status, holds: [] } : outline;
      this.#keep(id, { ...own, values: rows[index] ?? [] });
    }
    if (!tree || look) return;
    const before = this.listing.counts;
    const counts = countsOf(idsIn(reply?.body ?? ""));
    const hasNew = [...counts.keys()].some((id) => !before.has(id));
    this.hasDisplaced ||= hasNew && [...before.keys()].some((id) => !counts.has(id));
    this.listing = { counts, rows: rowsIn(tree) || counts.size };
  }
}

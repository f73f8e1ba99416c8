/**
 * Looks for writes with one read request of a `.http` file, and keeps polling while the
 * application's queues drain. The read either fetches one write, or is a listing that returns them
 * all. proof.ts uses it before the faults, and missing-writes.ts after them.
 */
import type { HttpSender } from "../../clients/http.ts";
import type { Read } from "../syntax/request.ts";
import { type Reference, renderBytes } from "../syntax/variables.ts";
import { type Application, type Exchange, lacking, type Write } from "./application.ts";
import { idsIn, type Listing, listingOf, nextId } from "./ids.ts";
import { isStartOf, likenessOf } from "./reply-shape.ts";

/** An application to read from, with the connection and clock to use. */
export interface Reader {
  readonly application: Application;
  readonly via: HttpSender;
  /** How long a write may take to appear if no fault has hit it. */
  readonly lagMs: number;
  /** The application is in an emulated VM, where requests are slow and a crowd is slower. */
  readonly isEmulated?: boolean;
  /** Milliseconds. */
  now(): number;
  /** Ends early if the load is closed. */
  pause(ms: number): Promise<unknown>;
  isClosed(): boolean;
  /** Hides the secrets of the file and of the system. Call it before a text is cut or wrapped. */
  hideSecrets(text: string): string;
}

/** Generous, because these reads measure no downtime, and a long listing is slow. */
export const READ_TIMEOUT_MS = 10_000;
/** The pause before another write, after one that failed. */
export const RETRY_MS = 500;
/** While writes keep appearing, `drain` waits at most this multiple of its `patienceMs`. */
const DRAINS_MAX = 12;
/** Between rounds of reads. It doubles, since most queues are only a moment behind. */
const PAUSE_MS = { first: 50, max: 1_000 } as const;
/** Few enough for an application with a small connection pool. */
export const IN_FLIGHT = 8;
/** An error quotes this much of a reply. */
const BODY_MAX = 120;
/** These say that there is no such write. Any other failure says nothing about it. */
export const ABSENT = [404, 410];

export async function inParallel<Item>(
  items: readonly Item[],
  act: (item: Item) => Promise<void>,
  lanes = IN_FLIGHT,
): Promise<void> {
  const left = items.values();
  const lane = async (): Promise<void> => {
    for (const item of left) await act(item);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}

/** A redirect or a 4xx may be the fault of the request, as with an expired login or a rate limit. */
function isRefusal(reply: Exchange["reply"]): boolean {
  return reply !== null && reply.status >= 300 && reply.status < 500;
}

/** Writes until one is acknowledged. Null if none is, within the reader's `lagMs`. */
export async function writeOne(reader: Reader): Promise<Write | null> {
  const { application, via, lagMs } = reader;
  const deadline = reader.now() + lagMs;
  for (;;) {
    const write = await application.write(via, nextId());
    if (write.failure === null) return write;
    if (reader.now() > deadline || reader.isClosed()) return null;
    await reader.pause(RETRY_MS);
  }
}

export class Search {
  /** How often each id was seen in one reply, at most. */
  readonly counts = new Map<number, number>();
  /** Why a write is neither found nor known to be absent. */
  readonly errors = new Map<number, string>();
  /** The last read of each of these writes got a reply, which was a failure. */
  readonly rejected = new Set<number>();
  /** The last read of each of these open writes showed only a part. They are not in `counts`. */
  readonly partial = new Set<number>();
  listing: Listing = { counts: new Map(), rows: 0 };
  /** A new row has pushed an old one out of the listing, which therefore has a size limit. */
  hasDisplaced = false;
  last: Exchange | null = null;
  readonly #reader: Reader;
  readonly #read: Read;
  readonly #lanes: number;
  /** The values that the read takes from a write. */
  readonly #needs: readonly Reference[];
  readonly #answered = new Set<number>();
  readonly #open: ReadonlySet<number>;
  /** The last read of each of these writes failed in the application. */
  readonly #failing = new Set<number>();
  #answeredAt = 0;
  /** When a write last appeared, or a read first answered for one. */
  #progressAt: number;

  /** @param open the writes without an acknowledgement, which may be stored in part */
  constructor(reader: Reader, read: Read, lanes = IN_FLIGHT, open: readonly Write[] = []) {
    this.#open = new Set(open.map(({ id }) => id));
    this.#lanes = lanes;
    this.#needs = read.parts.flatMap((part) => (part.from === "write" ? part : []));
    this.#reader = reader;
    this.#read = read;
    this.#progressAt = reader.now();
  }

  /** False if the write's replies lack a value that the read needs. */
  canAsk({ picked }: Write): boolean {
    return this.#needs.every((part) => picked.has(part));
  }

  /** Restarts the timeout of `drain`. */
  expectMore(): void {
    this.#progressAt = this.#reader.now();
  }

  notFound(writes: readonly Write[]): readonly Write[] {
    return writes.filter(({ id }) => !this.counts.has(id));
  }

  /** The writes for which no read was answered, and the last one failed in the application. */
  unserved(writes: readonly Write[]): readonly Write[] {
    return this.notFound(writes).filter(
      ({ id }) => this.#failing.has(id) && !this.#answered.has(id),
    );
  }

  /** Reads the writes that have not been found, once. */
  async look(writes: readonly Write[], onRead?: () => void): Promise<void> {
    const reader = this.#reader;
    const known = this.counts.size + this.#answered.size;
    for (const { id, picked } of writes) {
      const missing = this.#needs.find((part) => !picked.has(part));
      if (missing !== undefined) this.errors.set(id, lacking(missing));
    }
    const pending = this.#pending(writes);
    if (this.#read.by === "listing") await this.#ask(pending);
    else await this.#askEach(pending, onRead);
    if (this.counts.size + this.#answered.size > known) this.#progressAt = reader.now();
  }

  /** As `look`, but repeats the reads that fail, for as long as a write may take to appear. */
  async awaitAnswers(writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    let deadline = Number.POSITIVE_INFINITY;
    for (let left = writes; left.length > 0; await reader.pause(RETRY_MS)) {
      await this.look(left);
      deadline = Math.min(deadline, reader.now() + reader.lagMs);
      left = this.notFound(left).filter(({ id }) => this.errors.has(id));
      if (left.length === 0 || reader.isClosed() || reader.now() > deadline) return;
    }
  }

  /** Reads found writes by their ids once more, since a second copy may have come late. */
  async countAgain(writes: readonly Write[]): Promise<void> {
    if (this.#read.by === "id" || this.#read.by === "step")
      await this.#askEach(writes.filter(({ id }) => this.counts.has(id)));
  }

  /** Reads these writes as if they had never been found, since they may have been rolled back. */
  async askAnew(writes: readonly Write[]): Promise<void> {
    for (const { id } of writes) this.counts.delete(id);
    await this.awaitAnswers(writes);
  }

  /**
   * Reads the missing writes again until all are found, or none has appeared for `patienceMs`.
   * @param onWait called before each pause
   */
  async drain(
    writes: readonly Write[],
    patienceMs: number,
    onWait?: (missing: number, leftMs: number, unreadable: number) => void,
  ): Promise<void> {
    const reader = this.#reader;
    let deadline = Number.POSITIVE_INFINITY;
    for (let pauseMs: number = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)) {
      const began = reader.now();
      await this.look(writes);
      const missing = this.#pending(writes).length;
      if (missing === 0 || reader.isClosed() || began >= this.#progressAt + patienceMs) return;
      deadline = Math.min(deadline, reader.now() + DRAINS_MAX * patienceMs);
      if (this.#progressAt > deadline) break;
      const unreadable = this.#pending(writes).filter(({ id }) => this.errors.has(id)).length;
      onWait?.(missing, Math.max(0, this.#progressAt + patienceMs - reader.now()), unreadable);
      await reader.pause(pauseMs);
    }
    const late = `writes were still appearing after ${(DRAINS_MAX * patienceMs) / 1_000} s: raise --workload-option drainMs, or lower --rate`;
    for (const { id } of this.#pending(writes)) this.errors.set(id, late);
    this.#failing.clear();
  }

  /**
   * Tests the read with one more write. A full listing omits that write or drops another for it.
   * In a queue, it also comes after any second copies of the others.
   *
   * @returns null if no write was acknowledged
   */
  async addOne(): Promise<Write | null> {
    const write = await writeOne(this.#reader);
    if (write !== null) await this.drain([write], this.#reader.lagMs);
    return write;
  }

  /** Those that a read could still find. */
  #pending(writes: readonly Write[]): readonly Write[] {
    return this.notFound(writes).filter((write) => this.canAsk(write));
  }

  async #askEach(writes: readonly Write[], onRead?: () => void): Promise<void> {
    const reader = this.#reader;
    this.#answeredAt = reader.now();
    await inParallel(
      writes,
      async (write) => {
        // Waiting for every read of a silent application to time out could take hours.
        const isSilent = reader.isClosed() || reader.now() > this.#answeredAt + READ_TIMEOUT_MS;
        if (isSilent) this.errors.set(write.id, this.last?.failure?.error ?? "no reply");
        else await this.#ask([write]);
        onRead?.();
      },
      this.#lanes,
    );
  }

  /** One request, which answers for all of these writes. */
  async #ask(writes: readonly Write[]): Promise<void> {
    const { application, via } = this.#reader;
    const first = writes[0] ?? { id: 0, picked: new Map() };
    const exchange = await application.read(via, this.#read, first);
    const { reply, failure } = exchange;
    this.last = exchange;
    if (failure !== null && !this.#meansAbsent(exchange, first)) {
      const said = this.#reader
        .hideSecrets(reply?.body ?? "")
        .replace(/\s+/g, " ")
        .trim()
        .slice(0, BODY_MAX);
      const error = said === "" ? failure.error : `${failure.error}: ${said}`;
      for (const { id } of writes) {
        this.errors.set(id, error);
        if (reply === null) this.rejected.delete(id);
        else this.rejected.add(id);
        if (isRefusal(reply)) this.#failing.delete(id);
        else this.#failing.add(id);
      }
      return;
    }
    const body = failure === null ? (reply?.body ?? "") : "";
    this.partial.delete(first.id);
    if (this.#read.by === "listing") this.#takeListing(listingOf(body));
    else if (failure === null) this.#takeReply(exchange, body);
    this.#answeredAt = this.#reader.now();
    for (const { id } of writes) {
      this.#answered.add(id);
      this.errors.delete(id);
    }
  }

  /**
   * An application may reply to an unknown id with an error of its own. With any status but a 2xx,
   * that reply could have other causes too, so it does not show the loss of an acknowledged write.
   */
  #meansAbsent({ reply }: Exchange, { isOpen = false }: Write): boolean {
    if (reply === null) return false;
    if (ABSENT.includes(reply.status)) return true;
    const { absentReplies } = this.#reader.application.habitsOf(this.#read);
    if (reply.status >= 300 && !isOpen) return false;
    return absentReplies.some((samples) => likenessOf(...samples)(reply));
  }

  #takeReply({ id, values, reply }: Exchange, body: string): void {
    const { content } = this.#read;
    const file = content && renderBytes(content, id, values);
    const bytes = reply?.bytes ?? Buffer.alloc(0);
    const count =
      file === undefined
        ? idsIn(body).filter((found) => found === id).length
        : Number(bytes.equals(file));
    if (count > (this.counts.get(id) ?? 0)) this.counts.set(id, count);
    const { servesUnfinished } = this.#reader.application.habitsOf(this.#read);
    const isPart = file !== undefined && count === 0 && isStartOf(bytes, file);
    if (isPart && this.#open.has(id) && !servesUnfinished) this.partial.add(id);
  }

  #takeListing(listing: Listing): void {
    const before = this.listing.counts;
    const hasNew = [...listing.counts.keys()].some((id) => !before.has(id));
    const hasDropped = [...before].some(([id, rows]) => (listing.counts.get(id) ?? 0) < rows);
    this.hasDisplaced ||= hasNew && hasDropped;
    this.listing = listing;
    const { rowsPerWrite, hasFixedRows } = this.#reader.application.habitsOf(this.#read);
    this.partial.clear();
    for (const [id, count] of listing.counts) {
      if (hasFixedRows && count < rowsPerWrite && this.#open.has(id)) this.partial.add(id);
      else this.counts.set(id, Math.max(count, this.counts.get(id) ?? 0));
    }
  }
}

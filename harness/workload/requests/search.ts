/** Looks for writes with a file's read, while queues drain. */
import { hideSecrets } from "../../support/secrets.ts";
import type { HttpSender } from "../clients/http.ts";
import { type Application, type Exchange, lacking, type Write } from "./application.ts";
import type { Request } from "./file.ts";
import { idsIn, type Listing, listingOf, nextId } from "./ids.ts";

export interface Reader {
  readonly application: Application;
  readonly via: HttpSender;
  /** How long to wait for a missing write after the last one has appeared. */
  readonly drainMs: number;
  /** Milliseconds. */
  now(): number;
  /** Ends early if the load is closed. */
  pause(ms: number): Promise<unknown>;
  isClosed(): boolean;
}

/** The proof and the read-back measure nothing, and a long listing is slow. */
export const READ_TIMEOUT_MS = 10_000;
/** The longest drain, as a multiple of `drainMs`. */
const DRAINS_MAX = 12;
const PAUSE_MS = { first: 50, max: 1_000 } as const;
const IN_FLIGHT = 8;
/** An error quotes this much of a reply. */
const BODY_MAX = 120;
/** These say that there is no such write. Any other failure says nothing about it. */
const ABSENT = [404, 410];

export async function inParallel<Item>(
  items: readonly Item[],
  act: (item: Item) => Promise<void>,
): Promise<void> {
  const left = items.values();
  const lane = async (): Promise<void> => {
    for (const item of left) await act(item);
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, lane));
}

export class Search {
  /** How often each id was seen in one reply, at most. */
  readonly counts = new Map<number, number>();
  /** Why a write is neither found nor known to be absent. */
  readonly errors = new Map<number, string>();
  listing: Listing = { counts: new Map(), rows: 0 };
  last: Exchange | null = null;
  readonly #reader: Reader;
  readonly #read: Request;
  readonly #answered = new Set<number>();
  #answeredAt = 0;

  constructor(reader: Reader, read: Request) {
    this.#reader = reader;
    this.#read = read;
  }

  /** Reads the missing writes again until all are found, or none has appeared for `drainMs`. */
  async drain(writes: readonly Write[], drainMs = this.#reader.drainMs): Promise<void> {
    const reader = this.#reader;
    for (const { id, missing } of writes) if (missing) this.errors.set(id, lacking(missing));
    let pending = writes.filter(({ missing }) => missing === undefined);
    let [progressAt, deadline] = [reader.now(), Number.POSITIVE_INFINITY];
    for (let pauseMs: number = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)) {
      const [began, before, answered] = [reader.now(), pending.length, this.#answered.size];
      await this.#round(pending);
      pending = pending.filter(({ id }) => !this.counts.has(id));
      if (pending.length === 0 || reader.isClosed() || drainMs === 0) return;
      deadline = Math.min(deadline, reader.now() + DRAINS_MAX * drainMs);
      if (pending.length < before || this.#answered.size > answered) progressAt = reader.now();
      if (began >= progressAt + drainMs) return;
      if (progressAt > deadline) break;
      await reader.pause(pauseMs);
    }
    const late = `writes were still appearing after ${(DRAINS_MAX * drainMs) / 1_000} s: raise the workload option drainMs, or lower --rate`;
    for (const { id } of pending) this.errors.set(id, late);
  }

  /**
   * Tests the read with one more write. A full listing omits that write or drops another for it.
   * In a queue, it also comes after any second copies of the others.
   */
  async addOne(): Promise<"found" | "missing" | "displaces"> {
    const { application, via, drainMs } = this.#reader;
    const before = this.listing.counts;
    const write = await application.write(via, nextId());
    await this.drain([write], write.failure === null ? drainMs : 0);
    if (!this.counts.has(write.id)) return "missing";
    const isShorter = [...before].some(([id, rows]) => (this.listing.counts.get(id) ?? 0) < rows);
    return isShorter ? "displaces" : "found";
  }

  async #round(writes: readonly Write[]): Promise<void> {
    const reader = this.#reader;
    if (reader.application.file.isListing) return this.#ask(writes);
    this.#answeredAt = reader.now();
    await inParallel(writes, async (write) => {
      // Waiting for every read of a silent application to time out could take hours.
      const isSilent = reader.isClosed() || reader.now() > this.#answeredAt + READ_TIMEOUT_MS;
      if (isSilent) this.errors.set(write.id, this.last?.failure?.error ?? "no reply");
      else await this.#ask([write]);
    });
  }

  /** One request, which answers for all of these writes. */
  async #ask(writes: readonly Write[]): Promise<void> {
    const { application, via } = this.#reader;
    const [first = { id: 0, picked: new Map() }] = writes;
    this.last = await application.read(via, this.#read, first);
    const { reply, failure } = this.last;
    if (failure !== null && !ABSENT.includes(reply?.status ?? 0)) {
      const said = hideSecrets(reply?.body ?? "")
        .replace(/\s+/g, " ")
        .trim()
        .slice(0, BODY_MAX);
      const error = said === "" ? failure.error : `${failure.error}: ${said}`;
      for (const { id } of writes) this.errors.set(id, error);
      return;
    }
    const body = failure === null ? (reply?.body ?? "") : "";
    if (application.file.isListing) this.listing = listingOf(body);
    else if (idsIn(body).includes(first.id)) this.counts.set(first.id, 1);
    for (const [id, count] of this.listing.counts)
      this.counts.set(id, Math.max(count, this.counts.get(id) ?? 0));
    this.#answeredAt = this.#reader.now();
    for (const { id } of writes) {
      this.#answered.add(id);
      this.errors.delete(id);
    }
  }
}

/** Reads all totals of a request file at once, and waits until they are at rest. */
import type { WriteCounts } from "../../../record/totals.ts";
import { readAfterSources } from "../sending/chained-reads.ts";
import type { Exchange } from "../sending/exchange.ts";
import { NO_WRITE } from "../sending/inquiry.ts";
import { cleaned, clipped } from "../sending/quotes.ts";
import type { Reader } from "../sending/reader.ts";
import { entriesOf, jsonOf } from "../syntax/json.ts";
import type { Read } from "../syntax/request.ts";
import { numberIn } from "../syntax/totals.ts";

/** What one read has returned. */
export interface Count {
  readonly read: Read;
  readonly exchange: Exchange;
  /** By the total's name. Empty with an error. */
  readonly numbers: ReadonlyMap<string, number>;
  readonly error: string | undefined;
}

export interface Snapshot {
  readonly counts: readonly Count[];
  /** Faultline's own writes until then. */
  readonly writes: WriteCounts;
  readonly atMs: number;
}

export interface Rest {
  readonly last: Snapshot;
  /** When each total that has moved did so last, by its key. */
  readonly movedAtMs: ReadonlyMap<string, number>;
}

export interface Patience {
  /** The totals are at rest once none has moved for this long. */
  readonly quietMs: number;
  /** The wait ends then, even if they move. */
  readonly untilMs: number;
  /** Those that never rest. */
  readonly ignored?: ReadonlySet<string>;
  /** Ends the wait at once. */
  readonly isDone?: (snapshot: Snapshot) => boolean;
}

const POLL_MS = 500;

export function keyOf({ read, name }: { readonly read: string; readonly name: string }): string {
  return JSON.stringify([read, name]);
}

/** The keys of the totals that differ. A read with an error shows no difference. */
export function movedBetween(before: Snapshot, after: Snapshot): readonly string[] {
  return after.counts.flatMap(({ read, numbers, error }, index) => {
    const earlier = before.counts[index];
    if (error !== undefined || earlier === undefined || earlier.error !== undefined) return [];
    return [...new Set([...numbers.keys(), ...earlier.numbers.keys()])]
      .filter((name) => (numbers.get(name) ?? 0) !== (earlier.numbers.get(name) ?? 0))
      .map((name) => keyOf({ read: read.name, name }));
  });
}

export function failedIn({ counts }: Snapshot): Count | undefined {
  return counts.find(({ error }) => error !== undefined);
}

export class Counter {
  readonly reads: readonly Read[];
  readonly #reader: Reader;

  /** @param reader its time limit must allow for a count of a large database */
  constructor(reader: Reader) {
    this.#reader = reader;
    this.reads = reader.application.file.reads.filter(({ totals }) => totals !== undefined);
  }

  async snapshot(): Promise<Snapshot> {
    const atMs = this.#reader.now();
    const counts = await Promise.all(this.reads.map((read) => this.#count(read)));
    return { counts, writes: this.#reader.application.ledger.counts, atMs };
  }

  /** Reads again after a pause that leaves the application at least half of the time. */
  async next({ atMs }: Snapshot, dueMs = Number.POSITIVE_INFINITY): Promise<Snapshot> {
    const reader = this.#reader;
    const pauseMs = Math.max(POLL_MS, reader.now() - atMs);
    await reader.pause(Math.ceil(Math.max(0, Math.min(pauseMs, dueMs - reader.now()))));
    return this.snapshot();
  }

  /** A read with an error is not at rest. */
  async awaitRest({ quietMs, untilMs, ignored, isDone }: Patience): Promise<Rest> {
    const movedAtMs = new Map<string, number>();
    let last = await this.snapshot();
    let quietAtMs = last.atMs + quietMs;
    const isOver = (): boolean =>
      last.atMs >= untilMs ||
      this.#reader.isClosed() ||
      (failedIn(last) === undefined && (last.atMs >= quietAtMs || isDone?.(last) === true));
    while (!isOver()) {
      const next = await this.next(last, failedIn(last) ? undefined : quietAtMs);
      const moved = movedBetween(last, next);
      for (const key of moved) movedAtMs.set(key, next.atMs);
      if (moved.some((key) => ignored?.has(key) !== true)) quietAtMs = next.atMs + quietMs;
      last = next;
    }
    return { last, movedAtMs };
  }

  async #count(read: Read): Promise<Count> {
    const reader = this.#reader;
    const exchange = await readAfterSources(reader, read, NO_WRITE);
    const { reply, failure, request } = exchange;
    const failed = (why: string): Count => {
      const said = reply === null ? "" : `: ${cleaned(reply.body, reader)}`;
      const error = clipped(`${reader.hideSecrets(why)}${said}`);
      return { read, exchange, numbers: new Map(), error };
    };
    // A broken `@expect` is a finding of its own, and leaves the numbers valid.
    if (reply === null || request !== read || (failure !== null && reply.status >= 300))
      return failed(failure?.error ?? "no reply");
    const { totals = [] } = read;
    const found =
      totals === "rows"
        ? entriesOf(jsonOf(reply)).map(([name, rows]) => [name, Number(rows)] as const)
        : totals.map((path) => [path, numberIn(reply, path)] as const);
    const [lacking] = found.find(([, value]) => Number.isNaN(value)) ?? [];
    if (lacking !== undefined) return failed(`${lacking} is no number`);
    const numbers = new Map(found.map(([name, value]) => [reader.hideSecrets(name), value]));
    return { read, exchange, numbers, error: undefined };
  }
}

/**
 * Reduces a run's history of client operations, of any length, to a bounded series of latency and
 * throughput for the report's charts. As in Jepsen, the outcome `info` means indeterminate.
 */
import { median, percentile } from "../../harness/check/shared/stats.ts";
import type { HistoryLine, Micros } from "../../harness/record/types.ts";
import { seconds } from "./format.ts";
import type { Span } from "./timeline.ts";

export type Outcome = "ok" | "fail" | "info";

export interface Interval extends Span {
  /** Operations that ended in this interval. One that never ended counts where it started. */
  readonly perSecond: Readonly<Record<Outcome, number>>;
  /** Successful operations a second, by the node that served them, if the history names it. */
  readonly byNode: Readonly<Record<string, number>>;
  /** Latency of the successful operations that started in this interval; null if none did. */
  readonly writeP50Ms: number | null;
  readonly writeMaxMs: number | null;
  readonly readP50Ms: number | null;
}

export interface Traffic {
  readonly intervalMs: number;
  readonly intervals: readonly Interval[];
}

interface Bucket extends Record<Outcome, number> {
  readonly served: Map<string, number>;
  readonly writeMs: number[];
  readonly readMs: number[];
}

const INTERVALS_MAX = 300;
/** Spans several of the fixed-rate client's writes, so that an empty interval means an outage. */
const INTERVAL_MIN_US = 100_000;
const READS: ReadonlySet<string> = new Set(["read", "list", "ping"]);

/** Leaves out verification reads: their burst at the end of a run would dwarf the client load. */
export class TrafficCounter {
  readonly #buckets = new Buckets();
  readonly #pending = new Map<number, Extract<HistoryLine, { type: "invoke" }>>();

  /** Passes each line on, so that one read of a long history serves another reader too. */
  *counting(history: Iterable<HistoryLine>): Generator<HistoryLine> {
    for (const line of history) {
      this.#take(line);
      yield line;
    }
  }

  /** @param rest the lines that have not been counted yet */
  finish(rest: Iterable<HistoryLine>): Traffic {
    for (const line of rest) this.#take(line);
    for (const { at } of this.#pending.values()) this.#buckets.at(at).info += 1;
    return { intervalMs: this.#buckets.widthUs / 1_000, intervals: this.#buckets.intervals() };
  }

  #take(line: HistoryLine): void {
    if (!("op" in line)) return;
    if (line.type === "invoke") {
      if (line.role !== "readback") this.#pending.set(line.op, line);
      return;
    }
    const start = this.#pending.get(line.op);
    if (start === undefined) return;
    this.#pending.delete(line.op);
    this.#buckets.at(line.at)[line.type] += 1;
    if (line.type !== "ok") return;
    if (start.node !== undefined) addTo(this.#buckets.at(line.at).served, start.node, 1);
    const { readMs, writeMs } = this.#buckets.at(start.at);
    (READS.has(start.f) ? readMs : writeMs).push((line.at - start.at) / 1_000);
  }
}

/** Consecutive time buckets that double in width whenever the history outgrows them. */
class Buckets {
  widthUs = INTERVAL_MIN_US;
  /** By the number of widths since time 0. */
  #buckets = new Map<number, Bucket>();
  #firstUs = Infinity;
  #lastUs = -Infinity;

  at(time: Micros): Bucket {
    this.#firstUs = Math.min(this.#firstUs, time);
    this.#lastUs = Math.max(this.#lastUs, time);
    while (this.#count() > INTERVALS_MAX) this.#widen();
    const index = this.#indexAt(time);
    const bucket = this.#buckets.get(index) ?? emptyBucket();
    this.#buckets.set(index, bucket);
    return bucket;
  }

  /** From the first operation on. */
  intervals(): readonly Interval[] {
    const width = seconds(this.widthUs);
    const first = this.#indexAt(this.#firstUs);
    const buckets = Array.from(
      { length: this.#count() },
      (_, index) => this.#buckets.get(first + index) ?? emptyBucket(),
    );
    return buckets.map(({ ok, fail, info, served, writeMs, readMs }, index) => ({
      from: (first + index) * width,
      to: (first + index + 1) * width,
      perSecond: { ok: ok / width, fail: fail / width, info: info / width },
      byNode: Object.fromEntries([...served].map(([node, count]) => [node, count / width])),
      writeP50Ms: median(writeMs),
      writeMaxMs: percentile(writeMs, 1),
      readP50Ms: median(readMs),
    }));
  }

  #widen(): void {
    const narrow = this.#buckets;
    this.widthUs *= 2;
    this.#buckets = new Map();
    for (const [index, bucket] of narrow) {
      const wide = Math.floor(index / 2);
      this.#buckets.set(wide, merged(this.#buckets.get(wide), bucket));
    }
  }

  #indexAt(time: Micros): number {
    return Math.floor(time / this.widthUs);
  }

  #count(): number {
    return Math.max(0, this.#indexAt(this.#lastUs) - this.#indexAt(this.#firstUs) + 1);
  }
}

function addTo(counts: Map<string, number>, name: string, count: number): void {
  counts.set(name, (counts.get(name) ?? 0) + count);
}

function emptyBucket(): Bucket {
  return { ok: 0, fail: 0, info: 0, served: new Map(), writeMs: [], readMs: [] };
}

function merged(left: Bucket = emptyBucket(), right: Bucket = emptyBucket()): Bucket {
  const served = new Map(left.served);
  for (const [node, count] of right.served) addTo(served, node, count);
  return {
    served,
    ok: left.ok + right.ok,
    fail: left.fail + right.fail,
    info: left.info + right.info,
    writeMs: left.writeMs.concat(right.writeMs),
    readMs: left.readMs.concat(right.readMs),
  };
}

/**
 * Finds out when a listing stops working, by reading it beside the load. A listing that fails for
 * good was either broken by a fault, or has outgrown a limit. Where no fresh copy of the system can
 * show which, the moment of the first failure does.
 */
import type { Micros } from "../../../record/types.ts";
import type { Reader } from "../sending/reader.ts";
import type { Read } from "../syntax/request.ts";

/** The watch needs no slower reply, and must not stay behind a request that a crash has cut off. */
export const WATCH_TIMEOUT_MS = 1_000;
/** The pause is this multiple of a read's duration, so that the watch adds little load. */
const PAUSE_FACTOR = 10;
/** After a longer pause, the writes of that pause could explain a failure as well as a fault. */
const PAUSE_MS = { min: 200, telling: 1_000 } as const;

export class ListingWatch {
  readonly #reader: Reader;
  readonly #read: Read;
  #dueMs = 0;
  #worked: { readonly sentMs: number; readonly pauseMs: number } | undefined;
  #failedMs: number | undefined;

  /** @param reader with a timeout of `WATCH_TIMEOUT_MS` */
  constructor(reader: Reader, read: Read) {
    this.#reader = reader;
    this.#read = read;
  }

  /**
   * From the start of the last read that worked to the end of the next. Undefined if none has
   * failed since, or if the two were far apart.
   */
  get failedBetween(): [Micros, Micros] | undefined {
    const { sentMs = 0, pauseMs = Number.POSITIVE_INFINITY } = this.#worked ?? {};
    if (this.#failedMs === undefined || pauseMs > PAUSE_MS.telling) return undefined;
    return [Math.round(1_000 * sentMs), Math.round(1_000 * this.#failedMs)];
  }

  /** Call it after each acknowledged write. The listing is then never read during an outage. */
  async readIfDue(): Promise<void> {
    const reader = this.#reader;
    const sentMs = reader.now();
    if (sentMs < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    const write = { id: 0, picked: new Map() };
    const { reply, failure } = await reader.application.read(reader.via, this.#read, write);
    const ownPauseMs = Math.max(PAUSE_MS.min, PAUSE_FACTOR * (reader.now() - sentMs));
    const pauseMs = reply === null ? (this.#worked?.pauseMs ?? ownPauseMs) : ownPauseMs;
    this.#dueMs = reader.now() + pauseMs;
    if (failure === null) this.#worked = { sentMs, pauseMs };
    this.#failedMs = failure === null ? undefined : (this.#failedMs ?? reader.now());
  }
}

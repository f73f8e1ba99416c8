/**
 * The clients that load the cluster at one distance of a sweep. `Load` offers several kinds of
 * write and read, and runs them in a closed loop. It records the writes to new keys, so that they
 * can be checked after a failover. The "guest" is the application in the protected VM, by default a
 * small key-value store.
 */

import { createHash } from "node:crypto";
import type { HistoryLine, Micros } from "../../../../harness/record/types.ts";
import type { Rig, SiteName } from "../../../../harness/rig/rig.ts";
import { VALUE_BYTES } from "../../../../harness/workload/builtin/generator.ts";
import { type Choice, readBack } from "../../../../harness/workload/history/choice.ts";
import { createRecorder, type Recorder } from "../../../../harness/workload/history/recorder.ts";
import { Bulk } from "../../../../harness/workload/pacing/bulk.ts";
import type { Seat } from "../../../../harness/workload/pacing/loops.ts";
import { RECORD_BYTES } from "../load/load.ts";
import { type DatabaseOptions, databaseOn } from "./database.ts";
import type { Testbed } from "./testbed.ts";

/** The pair stopped serving or did not recover: a finding, not a failure of the harness. */
export class Incomplete extends Error {
  override readonly name = "Incomplete";
}

/** The requests fell ever further behind their rate. */
export class Backlogged extends Incomplete {
  /** The requests a second that were served meanwhile. */
  readonly reached: number;

  constructor(rate: number, reached: number) {
    super(`it serves about ${Number(reached.toPrecision(3))} of the ${rate} requests a second`);
    this.reached = reached;
  }
}

export interface LoadOptions {
  readonly valueBytes: number;
  /** The guest is the default one. */
  readonly isCompacted?: boolean;
  /** For a server that may lock rows: the most clients that write at once, each to its own key. */
  readonly writers?: number;
  readonly database?: DatabaseOptions;
}

/** A kind of request. `isRecorded` says whether it enters the history that the checker reads. */
export interface Request {
  readonly isRecorded: boolean;
  readonly isReadBack?: boolean;
  /** It goes to the guest itself, also where the other requests go to the database. */
  readonly isDirect?: boolean;
  readonly choose: (index: number) => Choice;
}

export interface Loop {
  readonly site: SiteName;
  /** Connections, each with one request in flight. */
  readonly inFlight: number;
  /** The loop ends when it has made `count` requests and has run for `minMs`. */
  readonly count: number;
  readonly minMs?: number;
  /** The guest may still be booting for this long. */
  readonly bootMs?: number;
}

const STALLED_AFTER_US = 15_000_000;
/** Keys of each kind, and their bytes. More would not fit into the default guest. */
const OVERWRITTEN = { keys: 256, bytes: 128 * 1_024 } as const;
const NEW = { keys: 10_000, bytes: 1_000_000 } as const;
/**
 * The default guest compacts its log by writing all of its data again. With more data than this,
 * that would add much to the bandwidth that large writes need.
 */
const UNCOMPACTED_BYTES = 16_384;
/** Every guest takes a value of this size. */
export const FILLER_BYTES = 16_384;
const RETRY_MS = 1;

export class Load {
  /** Writes to new keys and their read-back, for the durability checker. */
  readonly history: HistoryLine[] = [];
  readonly #bed: Testbed;
  readonly #recorded: Recorder;
  readonly #unrecorded: Recorder;
  /** The most new keys that `write` may create before the guest is full. */
  readonly newKeysMax: number;
  readonly #overwrittenKeys: number;
  readonly #padding: string;
  readonly #scale: number;
  readonly #fillerPadding = paddingOf(FILLER_BYTES);
  readonly #database: DatabaseOptions | undefined;
  #keys = 0;
  #overwrites = 0;

  constructor(bed: Testbed, options: LoadOptions) {
    const { isCompacted = false, writers } = options;
    const valueBytes = Math.min(options.valueBytes, RECORD_BYTES);
    const keptBytes = Math.min(valueBytes, options.database ? VALUE_BYTES : Infinity);
    this.#scale = options.valueBytes / keptBytes;
    this.#database = options.database;
    const mostBytes = isCompacted && valueBytes > VALUE_BYTES ? UNCOMPACTED_BYTES : Infinity;
    const keysWithin = ({ keys, bytes }: Record<"keys" | "bytes", number>): number =>
      Math.min(keys, Math.ceil(Math.min(bytes, mostBytes) / valueBytes));
    this.newKeysMax = keysWithin(NEW);
    this.#overwrittenKeys =
      writers === undefined ? keysWithin(OVERWRITTEN) : Math.max(OVERWRITTEN.keys, 2 * writers);
    this.#padding = paddingOf(keptBytes);
    const now = (): Micros => bed.rig.now();
    this.#bed = bed;
    const overwrites = new Set<number>();
    this.#recorded = createRecorder((line) => {
      // A phase goes on with overwrites once the guest is full, and those cannot be checked.
      if ("key" in line && line.key.startsWith("o")) overwrites.add(line.op);
      if (!("op" in line && overwrites.has(line.op))) this.history.push(line);
    }, now);
    this.#unrecorded = createRecorder(() => undefined, now);
  }

  /** Writes a new key, so that no later write can hide its loss. */
  readonly write: Request = {
    isRecorded: true,
    choose: () => writeOf(`k${this.#keys++}`, this.#padding),
  };

  /**
   * Rewrites a few keys, so that any number of writes fits into the guest. Each value is new, because
   * a database may skip a write that changes nothing.
   */
  readonly overwrite: Request = {
    isRecorded: false,
    choose: (index) =>
      writeOf(`o${index % this.#overwrittenKeys}`, this.#padding, `${this.#overwrites++}.`),
  };

  /** Large writes, to put data on the disks quickly. */
  readonly filler: Request = {
    isDirect: true,
    isRecorded: false,
    choose: (index) => writeOf(`f${index}`, this.#fillerPadding),
  };

  /** Shrinks the filler's values, whose old blocks stay on the disks. */
  readonly emptier: Request = {
    isDirect: true,
    isRecorded: false,
    choose: (index) => writeOf(`f${index}`, ""),
  };

  readonly read: Request = {
    isRecorded: false,
    choose: (index) => readBack("read", `o${index % this.#overwrittenKeys}`),
  };

  /**
   * What a client needs to send this kind of request: a recorder and a way to connect from `site`.
   */
  seatOf({ isRecorded, isReadBack = false, isDirect }: Request, site: SiteName): Seat {
    const recorder = isRecorded ? this.#recorded : this.#unrecorded;
    const dial: Seat["dial"] = (events) => this.#bed.connect(site, { ...events, isReadBack });
    if (this.#database === undefined || isDirect === true) return { recorder, dial };
    const clock = this.#bed.rig.clientClock;
    const store = {
      clock,
      dial,
      valueBytes: this.#padding.length,
      logKey: "o0",
      scale: this.#scale,
      charge: this.#bed.chargeMirror,
    };
    return { recorder, dial: databaseOn(store, this.#database) };
  }

  /** Reads every key that `write` used. */
  async readBack(site: SiteName): Promise<void> {
    const request: Request = {
      isRecorded: true,
      isReadBack: true,
      isDirect: true,
      choose: (index) => readBack("read", `k${index}`),
    };
    await this.run(request, { site, inFlight: 32, count: this.#keys });
  }

  /**
   * Runs a closed loop and returns each request's latency in milliseconds. A failed request is
   * retried and its latency includes every attempt, so failures cannot improve a percentile.
   *
   * @throws Incomplete when no request succeeds for 15 s
   */
  async run(
    request: Request,
    { site, inFlight, count, minMs = 0, bootMs = 0 }: Loop,
  ): Promise<number[]> {
    const { rig } = this.#bed;
    const latencies: number[] = [];
    const earliestEnd = rig.now() + minMs * 1_000;
    let issued = 0;
    const pace = { connections: inFlight, window: 1, retryMs: RETRY_MS };
    const bulk = new Bulk(rig.clientClock, [this.seatOf(request, site)], pace);
    bulk.start({
      next: () =>
        issued < count || rig.now() < earliestEnd ? request.choose(issued++) : undefined,
      isRetried: true,
      served: (_choice, since) => latencies.push((rig.now() - since) / 1_000),
    });
    try {
      const progress = (): number => latencies.length;
      await untilDone(rig, () => bulk.isDone, progress, bootMs);
      return latencies;
    } finally {
      bulk.close();
    }
  }
}

/** @throws Incomplete when `progress` stays the same for 15 s */
export async function untilDone(
  rig: Rig,
  isDone: () => boolean,
  progress: () => number,
  bootMs = 0,
): Promise<void> {
  const patienceUs = STALLED_AFTER_US + 1_000 * bootMs;
  for (let seen = progress(); !(await rig.waitFor(isDone, rig.now() + patienceUs)); ) {
    if (progress() === seen) throw new Incomplete("no request succeeded for 15 s");
    seen = progress();
  }
}

function writeOf(key: string, padding: string, start = key): Choice {
  return { f: "write", key, value: start + padding.slice(start.length), role: "load" };
}

/** Pseudo-random text, because a database would compress repeats and send fewer bytes. */
function paddingOf(bytes: number): string {
  const noise = createHash("shake256", { outputLength: bytes }).digest("base64url");
  return `.${noise}`.slice(0, bytes);
}

/** The clients of a sweep point. */
import type { HistoryLine, Micros } from "../../../harness/record/types.ts";
import type { Rig, SiteName } from "../../../harness/rig/rig.ts";
import { Bulk } from "../../../harness/workload/bulk.ts";
import { type Choice, readBack } from "../../../harness/workload/choice.ts";
import { VALUE_BYTES } from "../../../harness/workload/generator.ts";
import type { Seat } from "../../../harness/workload/loops.ts";
import { createRecorder, type Recorder } from "../../../harness/workload/recorder.ts";
import type { Testbed } from "./testbed.ts";

/** The pair stopped serving or did not recover: a finding, not a failure of the harness. */
export class Incomplete extends Error {
  override readonly name = "Incomplete";
}

/** A kind of request, and whether the history has it. */
export interface Request {
  readonly isRecorded: boolean;
  readonly isReadBack?: boolean;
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
const OVERWRITTEN_KEYS = 256;
const RETRY_MS = 1;

export class Load {
  /** Writes to new keys and their read-back, for the durability checker. */
  readonly history: HistoryLine[] = [];
  readonly #bed: Testbed;
  readonly #recorded: Recorder;
  readonly #unrecorded: Recorder;
  #keys = 0;

  constructor(bed: Testbed) {
    const now = (): Micros => bed.rig.now();
    this.#bed = bed;
    this.#recorded = createRecorder((line) => this.history.push(line), now);
    this.#unrecorded = createRecorder(() => undefined, now);
  }

  /** Writes a new key, so that no later write can hide its loss. */
  readonly write: Request = { isRecorded: true, choose: () => writeOf(`k${this.#keys++}`) };

  /** Rewrites a few keys, so that any number of writes fits into the guest. */
  readonly overwrite: Request = {
    isRecorded: false,
    choose: (index) => writeOf(`o${index % OVERWRITTEN_KEYS}`),
  };

  readonly read: Request = {
    isRecorded: false,
    choose: (index) => readBack("read", `o${index % OVERWRITTEN_KEYS}`),
  };

  seatOf({ isRecorded, isReadBack = false }: Request, site: SiteName): Seat {
    return {
      recorder: isRecorded ? this.#recorded : this.#unrecorded,
      dial: (events) => this.#bed.connect(site, { ...events, isReadBack }),
    };
  }

  /** Reads every key that `write` used. */
  async readBack(site: SiteName): Promise<void> {
    const request: Request = {
      isRecorded: true,
      isReadBack: true,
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

function writeOf(key: string): Choice {
  return { f: "write", key, value: key.padEnd(VALUE_BYTES, "."), role: "load" };
}

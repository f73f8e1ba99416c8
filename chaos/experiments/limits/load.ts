/** The clients of a sweep point. */
import type { HistoryLine, Micros } from "../../../harness/record/types.ts";
import type { SiteName } from "../../../harness/rig/rig.ts";
import type { Choice } from "../../../harness/workload/choice.ts";
import type { Connection } from "../../../harness/workload/connection.ts";
import { VALUE_BYTES } from "../../../harness/workload/generator.ts";
import { createRecorder, createSlotPool, type Slot } from "../../../harness/workload/recorder.ts";
import type { Testbed } from "./testbed.ts";

/** The pair stopped serving or did not recover: a finding, not a failure of the harness. */
export class Incomplete extends Error {
  override readonly name = "Incomplete";
}

/** Starts one attempt of a request, and reports whether it succeeded. */
export type Request = (
  connection: Connection,
  index: number,
  ended: (isOk: boolean) => void,
) => void;

export interface Loop {
  readonly site: SiteName;
  /** Connections, each with one request in flight. */
  readonly inFlight: number;
  /** The loop ends when it has made `count` requests and has run for `minMs`. */
  readonly count: number;
  readonly minMs?: number;
}

const STALLED_AFTER_US = 15_000_000;
const OVERWRITTEN_KEYS = 256;

export class Load {
  /** Writes to new keys and their read-back, for the durability checker. */
  readonly history: HistoryLine[] = [];
  readonly #bed: Testbed;
  readonly #recorded: Slot;
  readonly #unrecorded: Slot;
  #keys = 0;

  constructor(bed: Testbed) {
    const now = (): Micros => bed.rig.now();
    this.#bed = bed;
    this.#recorded = createSlotPool(createRecorder((line) => this.history.push(line), now));
    this.#unrecorded = createSlotPool(createRecorder(() => undefined, now));
  }

  /** Writes a new key, so that no later write can hide its loss. */
  readonly write: Request = (connection, _index, ended) => {
    const choice = writeOf(`k${this.#keys}`);
    this.#keys += 1;
    this.#recorded.start(choice, connection, ({ kind }) => ended(kind === "ok"));
  };

  /** Rewrites a few keys, so that any number of writes fits into the guest. */
  readonly overwrite: Request = (connection, index, ended) => {
    const choice = writeOf(`o${index % OVERWRITTEN_KEYS}`);
    this.#unrecorded.start(choice, connection, ({ kind }) => ended(kind === "ok"));
  };

  readonly read: Request = (connection, index, ended) => {
    const choice = readOf(`o${index % OVERWRITTEN_KEYS}`);
    this.#unrecorded.start(choice, connection, ({ kind }) => ended(kind === "ok"));
  };

  /** Reads every key that `write` used. */
  async readBack(site: SiteName): Promise<void> {
    const request: Request = (connection, index, ended) =>
      this.#recorded.start(readOf(`k${index}`), connection, ({ kind }) => ended(kind === "ok"));
    await this.run(request, { site, inFlight: 32, count: this.#keys });
  }

  /**
   * Runs a closed loop and returns each request's latency in milliseconds. A failed request is
   * retried and its latency includes every attempt, so failures cannot improve a percentile.
   *
   * @throws Incomplete when no request succeeds for 15 s
   */
  async run(request: Request, { site, inFlight, count, minMs = 0 }: Loop): Promise<number[]> {
    const { rig } = this.#bed;
    const latencies: number[] = [];
    const earliestEnd = rig.now() + minMs * 1_000;
    let issued = 0;
    const hasMore = (): boolean => issued < count || rig.now() < earliestEnd;
    const connections = Array.from({ length: inFlight }, () => {
      let current: { readonly index: number; readonly since: Micros } | null = null;
      const connection = this.#bed.connect(site, { opened: () => attempt() });
      const attempt = (): void => {
        if (!connection.isOpen() || (current === null && !hasMore())) return;
        current ??= { index: issued++, since: rig.now() };
        const { index, since } = current;
        request(connection, index, (isOk) => {
          if (isOk) {
            latencies.push((rig.now() - since) / 1_000);
            current = null;
          }
          attempt();
        });
      };
      return connection;
    });
    try {
      const isDone = (): boolean => !hasMore() && latencies.length === issued;
      for (let seen = 0; !(await rig.waitFor(isDone, rig.now() + STALLED_AFTER_US)); ) {
        if (latencies.length === seen) throw new Incomplete("no request succeeded for 15 s");
        seen = latencies.length;
      }
      return latencies;
    } finally {
      for (const connection of connections) connection.close();
    }
  }
}

function writeOf(key: string): Choice {
  return { f: "write", key, value: key.padEnd(VALUE_BYTES, "."), role: "load" };
}

function readOf(key: string): Choice {
  return { f: "read", key, value: null, role: "readback" };
}

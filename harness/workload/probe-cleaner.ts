/**
 * Reads back and deletes the probe's oldest keys, so that a guest with little memory can run for
 * hours.
 */
import type { AgedQueue } from "./aged-queue.ts";
import { type Batch, type Bulk, createBulk } from "./bulk.ts";
import type { Choice } from "./choice.ts";
import type { Target } from "./connection.ts";
import type { Recorder } from "./recorder.ts";

export interface ProbeCleaner {
  /** During a measurement, keys are deleted only if the guest's memory would otherwise fill up. */
  measuring(isMeasured: boolean): void;
  /** Stops invoking operations; resolves when none is in flight. */
  end(): Promise<void>;
  /** In-flight operations end immediately as lost. */
  close(): void;
}

export interface ProbeCleanerOptions {
  readonly target: Target;
  readonly recorder: Recorder;
  /** The probe's keys. Keys that could not be deleted are put back. */
  readonly live: AgedQueue<string>;
  /** Default 8,000. */
  readonly liveMax?: number;
}

const CLEAN_EVERY_MS = 20;
/**
 * Batches are small, because a large one would delay the measured writes. They grow to a quarter of
 * the excess, because the probe adds 10 keys between batches, and many more if the guest is slow.
 */
const BATCH = { min: 32, max: 256, share: 1 / 4 } as const;

/** Factor by which the key limit rises during a measurement. */
const MEASURED_SHARE = 1.5;

export function startProbeCleaner(options: ProbeCleanerOptions): ProbeCleaner {
  const { live, liveMax = 8_000 } = options;
  let bulk: Bulk | null = null;
  let batch: Batch | null = null;
  let underWay: Promise<void> | null = null;
  let isEnded = false;
  let isMeasured = false;
  const most = (): number => (isMeasured ? Math.ceil(MEASURED_SHARE * liveMax) : liveMax);

  async function clean(by: Bulk): Promise<void> {
    const excess = live.size() - most();
    const wasMeasured = isMeasured;
    const size = Math.min(excess, BATCH.max, Math.max(BATCH.min, Math.ceil(excess * BATCH.share)));
    const keys = Array.from({ length: size }, () => live.shift() ?? "");
    const isGone = new Set<string>();
    batch = by.start(
      keys.map((key) => choose("read", key)),
      false,
    );
    const read = await batch.served;
    if (!isEnded && isMeasured === wasMeasured) {
      batch = by.start(
        read.map(({ key }) => choose("delete", key)),
        false,
      );
      for (const { key } of await batch.served) isGone.add(key);
    }
    batch = null;
    for (const key of keys) if (!isGone.has(key)) live.push(key);
  }

  const timer = setInterval(() => {
    if (isEnded || underWay !== null || live.size() <= most()) return;
    // Connect lazily: an unused connection would add to every reconnect storm.
    bulk ??= createBulk([options], 1);
    underWay = clean(bulk).finally(() => {
      underWay = null;
    });
  }, CLEAN_EVERY_MS);

  return {
    measuring(isOn) {
      if (isOn && !isMeasured) batch?.abandon();
      isMeasured = isOn;
    },
    async end() {
      isEnded = true;
      batch?.abandon();
      await underWay;
    },
    close() {
      isEnded = true;
      clearInterval(timer);
      batch?.abandon();
      bulk?.close();
    },
  };
}

function choose(f: "read" | "delete", key: string): Choice {
  return { f, key, value: null, role: "readback" };
}

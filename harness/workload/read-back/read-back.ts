/**
 * Reads the written keys back at the end of a run, so that the checkers can find lost writes. Each
 * read is retried until it succeeds or the system stops replying.
 */

import type { Micros } from "../../record/types.ts";
import { type Clock, notConnected, type SystemSession } from "../../rig/connection.ts";
import type { Choice } from "../history/choice.ts";
import { createSlotPool, type Recorder } from "../history/recorder.ts";
import type { Bulk } from "../pacing/bulk.ts";
import { readProgress } from "./read-progress.ts";

export interface Reading {
  readonly bulk: Bulk;
  readonly choices: readonly Choice[];
  readonly recorder: Recorder;
}

/** For a system whose reads may come from a replica that is still catching up. */
export interface Replicas {
  /** How long catching up may take without any progress. */
  readonly lagMs: number;
  /** Every running replica reports that it is in sync. */
  readonly isRedundant: () => boolean;
  /** The keys whose acknowledged writes the last reads did not find. */
  readonly missingKeys: () => Promise<ReadonlySet<string>>;
}

const REREADS_MAX = 5;

/**
 * Waits for redundancy and reads every key. Then it waits and reads the missing keys again, for as
 * long as some of them appear. A stale read is no lost write.
 */
export async function readFromReplicas(
  clock: Clock,
  { lagMs, isRedundant, missingKeys }: Replicas,
  by: { read(keys?: ReadonlySet<string>): Promise<void>; isClosed(): boolean },
): Promise<void> {
  const wait = (isOver: () => boolean): Promise<boolean> =>
    clock.until(() => by.isClosed() || isOver(), clock.now() + lagMs * 1_000);
  await wait(isRedundant);
  await by.read();
  let before = Number.POSITIVE_INFINITY;
  for (let round = 0; round < REREADS_MAX && !by.isClosed(); round += 1) {
    const missing = await missingKeys();
    if (missing.size === 0 || missing.size >= before) return;
    before = missing.size;
    await wait(() => false);
    await by.read(missing);
  }
}

/**
 * Reads that were never sent are recorded as failed, so that durability is unknown.
 *
 * @param by a reply moves the deadline to `patienceUs` after it
 * @returns the last deadline
 */
export async function readBack(
  clock: Clock,
  readings: readonly Reading[],
  by: { readonly deadline: Micros; readonly patienceUs: Micros; isClosed(): boolean },
  onProgress?: (line: string) => void,
): Promise<Micros> {
  let { deadline } = by;
  const total = readings.reduce((sum, { choices }) => sum + choices.length, 0);
  const onRead = readProgress(total, () => clock.now() / 1_000, onProgress);
  const served = (): void => {
    onRead();
    deadline = Math.max(deadline, clock.now() + by.patienceUs);
  };
  const started = readings.map((reading) => {
    const unsent = reading.choices.values();
    reading.bulk.start({ next: () => unsent.next().value, isRetried: true, served });
    return { ...reading, unsent };
  });
  const isDone = (): boolean => readings.every(({ bulk }) => bulk.isDone);
  // A stopped simulation returns before the deadline, so only a reply may prolong the wait.
  let awaited: Micros;
  do awaited = deadline;
  while (!(await clock.until(isDone, awaited)) && deadline > awaited);
  if (by.isClosed()) return deadline;
  for (const { bulk, recorder, unsent } of started) {
    bulk.close();
    const slots = createSlotPool(recorder);
    const error = notConnected(bulk.connectError);
    const closed: SystemSession = {
      isOpen: () => false,
      invoke: (_method, _args, done) => done({ kind: "fail", error }),
      close: () => undefined,
    };
    for (const choice of unsent) slots.start(choice, closed, () => undefined);
  }
  return deadline;
}

/** The final reads of a run. Each is retried until it succeeds or the system stops replying. */
import type { Micros } from "../record/types.ts";
import type { Clock } from "../rig/connection.ts";
import type { Bulk } from "./bulk.ts";
import type { Choice } from "./choice.ts";
import { createSlotPool, type Recorder } from "./recorder.ts";

export interface Reading {
  readonly bulk: Bulk;
  readonly choices: readonly Choice[];
  readonly recorder: Recorder;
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
): Promise<Micros> {
  let { deadline } = by;
  const served = (): void => {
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
    for (const choice of unsent) slots.start(choice, null, () => undefined);
  }
  return deadline;
}

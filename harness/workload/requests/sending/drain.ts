/** Keeps asking the reads of a `.http` request file while the application's queues empty. */

import type { Inquiry } from "./inquiry.ts";
import type { Reader } from "./reader.ts";
import type { Write } from "./write.ts";

/**
 * How long to wait for missing writes after the faults. BullMQ redelivers a job after up to 60 s,
 * and SQS, JetStream and Kafka after 30 to 45 s.
 */
export const DRAIN_MS = 70_000;
/** While writes keep appearing, `drain` waits at most this multiple of its `patienceMs`. */
export const DRAINS_MAX = 12;
/** Between rounds of reads. It doubles, since most queues are only a moment behind. */
const PAUSE_MS = { first: 50, max: 1_000 } as const;

/** The writes for which each read has yet to give the answer that is awaited. */
export type Pending = (inquiry: Inquiry) => readonly Write[];

export async function askAll(inquiries: readonly Inquiry[], pending: Pending): Promise<void> {
  const questions = inquiries.map((inquiry) => [inquiry, pending(inquiry)] as const);
  await Promise.all(questions.map(([inquiry, writes]) => inquiry.ask(writes)));
}

export interface Wait {
  readonly reader: Reader;
  readonly inquiries: readonly Inquiry[];
  /** Default: the reader's `lagMs`. */
  readonly patienceMs?: number;
  /** Called before each pause. */
  readonly onWait?: (leftMs: number) => void;
}

/**
 * Repeats a round until it leaves nothing, or what it leaves has not become less for `patienceMs`.
 * @returns false if it gave up while that was still becoming less
 */
export async function repeatUntilNone(
  { reader, patienceMs = reader.lagMs, onWait }: Omit<Wait, "inquiries">,
  round: () => Promise<number>,
): Promise<boolean> {
  let fewest: number | undefined;
  let progressAt: number | undefined;
  let deadline = Number.POSITIVE_INFINITY;
  for (let pauseMs: number = PAUSE_MS.first; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS.max)) {
    const began = reader.now();
    const left = await round();
    if (progressAt === undefined || left < (fewest ?? left)) progressAt = reader.now();
    fewest = Math.min(fewest ?? left, left);
    if (left === 0 || reader.isClosed() || began >= progressAt + patienceMs) return true;
    deadline = Math.min(deadline, reader.now() + DRAINS_MAX * patienceMs);
    if (progressAt > deadline) return false;
    onWait?.(Math.max(0, progressAt + patienceMs - reader.now()));
    await reader.pause(pauseMs);
  }
}

/** Asks until nothing is pending, as `repeatUntilNone` does. */
export function drain(wait: Wait, pending: Pending): Promise<boolean> {
  return repeatUntilNone(wait, async () => {
    await askAll(wait.inquiries, pending);
    return wait.inquiries.reduce((sum, inquiry) => sum + pending(inquiry).length, 0);
  });
}

/** Waits until each read shows something of these writes. */
export function awaitShown(wait: Wait, writes: readonly Write[]): Promise<boolean> {
  return drain(wait, (inquiry) => writes.filter((it) => inquiry.canAsk(it) && !inquiry.shows(it)));
}

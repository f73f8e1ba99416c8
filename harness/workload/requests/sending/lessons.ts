/** What proof.ts learns about an application before any fault. It is plain data, for setup-record.ts. */
import type { Sample } from "./reply-shape.ts";

/** How one read behaves. */
export interface Habits {
  /** How many rows of a listing one write has. */
  rowsPerWrite: number;
  /** Every write had exactly that many. */
  hasFixedRows?: boolean;
  /**
   * Its failures for an id that was never written, and for a write without its last request. Each
   * has two samples.
   */
  readonly absentReplies: (readonly [Sample, Sample])[];
  /** It returns the part of a file that has arrived, as for an upload that can be resumed. */
  servesUnfinished?: boolean;
  /** It shows a write of several requests before the last one is sent. */
  isEarly?: boolean;
  isLeftOut?: boolean;
}

export interface Lessons {
  /** Where a form has led after stored writes. Until that is known, any redirect acknowledges. */
  storedAt?: readonly string[];
  /** The reply to a write repeats the id. */
  repeatsId: boolean;
  /** In the order of the file's reads. */
  readonly habits: readonly Habits[];
}

export function noLessons(reads: readonly unknown[]): Lessons {
  return { repeatsId: false, habits: reads.map(() => ({ rowsPerWrite: 1, absentReplies: [] })) };
}

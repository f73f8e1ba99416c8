/** What proof.ts learns about an application before any fault. It is plain data, for setup-record.ts. */
import type { ReadDescription } from "../../../record/request-details.ts";
import type { Read } from "../syntax/request.ts";
import type { Sample } from "./reply-shape.ts";

/** How one read behaves. */
export interface Habits {
  /** For the history. */
  description: ReadDescription;
  /**
   * Its failures for an id that was never written, and for a write without its last request. Each
   * has two samples.
   */
  readonly absentReplies: (readonly [Sample, Sample])[];
  /** Several writes have one address, as in a batch. */
  sharesAddresses?: boolean;
}

export interface Lessons {
  /** Where a form has led after stored writes. Until that is known, any redirect acknowledges. */
  storedAt?: readonly string[];
  /** The reply to a write repeats the id. */
  repeatsId: boolean;
  /** A page repeats this many of the newest writes, so a write is counted after as many others. */
  newest: number;
  /** In the order of the file's reads. */
  readonly habits: readonly Habits[];
}

export function noLessons(reads: readonly Read[]): Lessons {
  const habits = reads.map(({ name, at, by, rules, allows }) => ({
    description: { name, at, by, expects: rules, ...(allows && { allows }), proof: { whole: [] } },
    absentReplies: [],
  }));
  return { repeatsId: false, newest: 0, habits };
}

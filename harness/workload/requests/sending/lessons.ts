/** What proof.ts learns about an application before any fault. It is plain data, for setup-record.ts. */
import { NO_CONTROLS } from "../../../record/packed-reads.ts";
import type { ReadDescription } from "../../../record/request-details.ts";
import type { RecordedTotals } from "../../../record/totals.ts";
import type { RequestFile } from "../syntax/file.ts";
import type { Request } from "../syntax/request.ts";

/** How one read behaves. */
export interface Habits {
  /** For the history. It has no answers from after the faults. */
  description: ReadDescription;
  /** Several writes have one address, as in a batch. */
  sharesAddresses?: boolean;
  /** Its reply for one write names others too, as a listing does. */
  namesOthers?: boolean;
  /** It shows the latest write only some time after its reply. */
  isLagging?: boolean;
}

export interface Lessons {
  /** Where a form has led after stored writes. Until that is known, any redirect acknowledges. */
  storedAt?: readonly string[];
  /** The reply to a write repeats the id. */
  repeatsId: boolean;
  /** A write's work outlasts its reply: that is a 202, or a read has seen it before it was whole. */
  isDeferred: boolean;
  /** What the totals did without a fault. */
  totals?: RecordedTotals;
  /** No id shows whether some request has moved them, so they are read around each outage. */
  readsOutages?: boolean;
  /** How long a write takes with its reads, if writes must go one at a time. */
  turnMs?: number;
  /** In the order of the file's reads. */
  readonly habits: readonly Habits[];
}

export function noLessons({ reads, write, writes, origins }: RequestFile): Lessons {
  const hostOf = ({ at }: Request): string | undefined => {
    const origin = origins.find((line) => line.at === at);
    return origin && new URL(origin.text).host;
  };
  const habits = reads.map((read): Habits => {
    const { name, at, by, rules, allows, totals, ignores } = read;
    const service = hostOf(read) === hostOf(write) ? undefined : hostOf(read);
    const proof = { stages: [[], ...writes.map(() => [])], before: {} };
    const optional = {
      ...(service && { service }),
      ...(allows && { allows }),
      ...(totals && { totals }),
      ...(ignores && { ignores }),
    };
    const empty = { proof, controls: NO_CONTROLS, answers: {}, notes: {} };
    return { description: { name, at, by, expects: rules, ...optional, ...empty } };
  });
  return { repeatsId: false, isDeferred: false, habits };
}

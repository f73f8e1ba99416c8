/** Counts the failed requests of a run on a user's application, by HTTP status or kind of error. */

import { ABORTED, type HistoryLine, type Micros, NOT_SENT } from "../../record/types.ts";
import { phaseStart } from "../shared/operations.ts";
import { commonestFirst } from "../shared/stats.ts";

/**
 * The report's table of services and faults has room for this many labels in each entry. The rest
 * count as `other`.
 */
const LABELS_MAX = 5;

export interface Failure {
  readonly at: Micros;
  readonly label: string;
  /** The login of a request file had ended. */
  readonly isLoggedOut?: true;
}

/** The requests that failed before the final reads. */
export function failuresIn(lines: readonly HistoryLine[]): readonly Failure[] {
  const end = phaseStart(lines, "final-reads") ?? Number.POSITIVE_INFINITY;
  const sent = new Set(
    lines.flatMap((line) => (line.type === "invoke" && line.role !== "readback" ? line.op : [])),
  );
  const hasEndedLogin = lines.some((line) => "details" in line && line.details.hasEndedLogin);
  return lines.flatMap((line) => {
    if (!("error" in line) || !sent.has(line.op) || line.at >= end) return [];
    const { at, error } = line;
    const isLoggedOut = hasEndedLogin && line.details?.isLoggedOut;
    return error.startsWith(ABORTED) || error === "CLOSED"
      ? []
      : { at, label: labelOf(error), ...(isLoggedOut && { isLoggedOut }) };
  });
}

function labelOf(error: string): string {
  const [, status] = /\bstatus (\d{3})\b/.exec(error) ?? [];
  if (status !== undefined) return status;
  if (error === NOT_SENT) return "not sent";
  if (/TIMEOUT|ETIMEDOUT/.test(error)) return "timeout";
  if (/ECONNREFUSED|NO_CONNECTION/.test(error)) return "refused";
  if (/ECONNRESET|EPIPE|RESET|hang up|fetch failed/.test(error)) return "reset";
  return /^[A-Z\d_]{3,12}\b/.exec(error)?.[0] ?? "other";
}

/** The commonest first. */
export function tally(
  failures: readonly Failure[],
): readonly { readonly status: string; readonly count: number }[] {
  const counts = commonestFirst(failures.map(({ label }) => label));
  const all = counts.map(([status, count]) => ({ status, count }));
  const kept = all.filter(({ status }) => status !== "other").slice(0, LABELS_MAX);
  const count = kept.reduce((left, entry) => left - entry.count, failures.length);
  return count === 0 ? kept : [...kept, { status: "other", count }];
}

/**
 * Finds the log line in which a service says when it will try again, as MySQL does on a full disk.
 * Such a line decides only how long a run waits, and never whether the service has recovered.
 */
import type { EventFields } from "../../record/event-fields.ts";
import type { Micros } from "../../record/types.ts";

export interface LogLine {
  readonly at: Micros;
  readonly process: string;
  readonly text: string;
}

const ATTEMPT = String.raw`(?:retr(?:y|ies|ying)|reconnect\w*|(?:try|trying) again|next attempt)`;
const SPAN = String.raw`(\d+(?:\.\d+)?) ?(ms|milliseconds?|s|secs?|seconds?|m|mins?|minutes?)(?![a-z])`;
/** As in `Retry in 60 secs`, and in `waiting 2 minutes before retrying`. */
const PATTERNS = [
  new RegExp(String.raw`\b${ATTEMPT}\b[^.]{0,40}?\b(?:in|after) ${SPAN}`, "i"),
  new RegExp(String.raw`\b${SPAN} (?:before|until|to) (?:the )?${ATTEMPT}`, "i"),
];
/** A service that waits longer than this has not recovered in any useful time. */
const WAIT_MAX_US = 300_000_000;

/** Null if the line announces no retry. */
export function announcedWaitUs(text: string): Micros | null {
  const [, count, unit = ""] = PATTERNS.map((pattern) => pattern.exec(text)).find(Boolean) ?? [];
  if (count === undefined) return null;
  if (/^(ms|milli)/i.test(unit)) return Math.round(Number(count) * 1e3);
  return Math.round(Number(count) * (/^s/i.test(unit) ? 1e6 : 60e6));
}

/**
 * The latest retry that was announced during the faults, for a time after them. One that is
 * announced later follows an attempt that failed without any fault.
 */
export function pendingRetry(
  log: readonly LogLine[],
  faults: Readonly<Record<"from" | "to", Micros>>,
): EventFields["retry-announced"] | undefined {
  const retries = log.flatMap(({ at, process, text }) => {
    const waitUs = at >= faults.from && at <= faults.to ? announcedWaitUs(text) : null;
    if (waitUs === null || waitUs > WAIT_MAX_US || at + waitUs <= faults.to) return [];
    return { process, line: text, dueAtUs: at + waitUs };
  });
  return retries.sort((left, right) => right.dueAtUs - left.dueAtUs)[0];
}

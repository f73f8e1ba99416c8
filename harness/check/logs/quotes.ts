/**
 * Chooses what a run that did not pass quotes as evidence: the bodies of failed replies, and the
 * last error lines of each log. The record has hidden the secrets in both.
 */
import { eventsNamed, type FieldsOf } from "../../record/events.ts";
import type {
  Crash,
  HistoryLine,
  Micros,
  Quote,
  RunEvent,
  VerdictDocument,
} from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import { commonestFirst, groupBy } from "../shared/stats.ts";
import { announcedWaitUs, type LogLine } from "./announced-retry.ts";
import { isErrorLine } from "./error-lines.ts";

/** These keep a finding on one screen. The report and the run folder have the rest. */
const REPLIES_MAX = 2;
const LOGS_MAX = 3;
const LINES_MAX = 3;
const LENGTH_MAX = 240;

interface Seen {
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
}

interface Start {
  /** When the first request was sent. */
  readonly loadAt: Micros;
  /** The first fault, or 0 without one. */
  readonly from: Micros;
}

/**
 * Absent if there is nothing to quote.
 * @param isStuck the system did not recover, so a log without errors is evidence too
 */
export function quotesOf(
  { lines, events }: Seen,
  isStuck = false,
): Pick<VerdictDocument, "quotes"> {
  const from = faultsOf(events)[0]?.at ?? 0;
  const loadAt = lines.find((line) => line.type === "invoke")?.at ?? 0;
  const quotes = [...repliesIn(lines, from), ...logsIn(events, { loadAt, from }, isStuck)];
  return quotes.length === 0 ? {} : { quotes };
}

/**
 * The services that ended by themselves after the first fault. Each has the last errors that it
 * logged before its first exit, or else its last lines.
 */
export function crashesIn(events: readonly RunEvent[]): readonly Crash[] {
  const from = faultsOf(events)[0]?.at ?? Infinity;
  const exits = eventsNamed(events, "exit").filter(
    ({ at, expected, isCrash }) => at >= from && (expected === false || isCrash === true),
  );
  return [...groupBy(exits, ({ process = "" }) => process)].map(([service, own]) => {
    const { at: exitAt = 0, status = null } = own[0] ?? {};
    const log = eventsNamed(events, "log")
      .filter(({ at, process }) => process === service && at >= from && at <= exitAt)
      .map(({ at, line = "" }): LogLine => ({ at, process: service, text: line }));
    const errors = log.filter(({ text }) => isErrorLine(text));
    const lines = lastDistinct(errors.length > 0 ? errors : log).map(({ text }) => text);
    return { service, count: own.length, status, lines };
  });
}

/**
 * The last distinct errors of each log from `start.from` until then, without those that the load
 * also caused before the first fault.
 */
export function errorsBetween(
  events: readonly RunEvent[],
  { loadAt, from }: Start,
  until: Micros,
): readonly Quote[] {
  const firstFaultAt = faultsOf(events)[0]?.at ?? from;
  const all = eventsNamed(events, "log").map(
    ({ at, process = "", line = "" }): LogLine => ({ at, process, text: line }),
  );
  return [...groupBy(all, ({ process }) => process).values()].flatMap((own) => {
    const errors = newErrorsIn(own, { loadAt, from: firstFaultAt });
    return lastDistinct(errors.filter(({ at }) => at >= from && at < until));
  });
}

/** A log's last line, and its commonest error. Null for an empty log. */
export function digestOfLog(log: string): Omit<FieldsOf<"guest-log">, "host"> | null {
  const lines = log.split("\n").filter((line) => line.trim() !== "");
  if (lines.length === 0) return null;
  const last = clipped(lines.at(-1) ?? "");
  const errors = lines.filter(isErrorLine);
  const [commonest] = commonestFirst(errors.map(gistOf));
  if (commonest === undefined) return { last };
  const [gist, count] = commonest;
  return { last, error: clipped(errors.findLast((line) => gistOf(line) === gist) ?? ""), count };
}

/** Texts that differ only in numbers, such as times and ids, say the same. */
function gistOf(text: string): string {
  return text.replace(/[\da-f]*\d[\da-f]*/gi, "0");
}

function clipped(text: string): string {
  const line = text.trim();
  return line.length <= LENGTH_MAX ? line : `${line.slice(0, LENGTH_MAX)}…`;
}

/** The commonest first. */
function repliesIn(lines: readonly HistoryLine[], from: Micros): readonly Quote[] {
  const byGist = new Map<string, Quote>();
  for (const line of lines) {
    if (!("body" in line) || !line.body || line.at < from) continue;
    const gist = `${line.error} ${gistOf(line.body)}`;
    const count = 1 + (byGist.get(gist)?.count ?? 0);
    byGist.set(gist, { kind: "reply", source: line.error, text: clipped(line.body), count });
  }
  return [...byGist.values()].sort((left, right) => right.count - left.count).slice(0, REPLIES_MAX);
}

/** First the logs of processes that exited, then those with errors, then the faults' targets. */
function logsIn(events: readonly RunEvent[], start: Start, isStuck: boolean): readonly Quote[] {
  const targets = faultsOf(events).flatMap(({ target }) => target.split(/[ ,]+/));
  const teardownAt = eventsNamed(events, "teardown")[0]?.at ?? Infinity;
  const all = eventsNamed(events, "log")
    .map(({ at, process = "", line = "" }): LogLine => ({ at, process, text: line }))
    .filter(({ at, text }) => at <= teardownAt && text.trim() !== "");
  const exits = eventsNamed(events, "exit").filter(
    ({ expected, isCrash }) => expected === false || isCrash === true,
  );
  const logs = [...groupBy(all, ({ process }) => process)].map(([name, own]) => {
    const exitAt = exits.findLast(({ process }) => process === name)?.at;
    const errors = newErrorsIn(own, start);
    // A process may exit without logging an error. Its last lines are then quoted instead.
    const lastWords =
      exitAt === undefined ? [] : own.filter(({ at }) => at >= start.from && at <= exitAt);
    // One that hangs logs nothing at all, and its last lines show how far it got.
    const lines = [errors, lastWords, isStuck ? own : []].find(({ length }) => length > 0) ?? [];
    const reasons = [exitAt !== undefined, errors.length > 0, targets.includes(name), true];
    return { rank: reasons.indexOf(true), lines };
  });
  return logs
    .filter(({ lines }) => lines.length > 0)
    .sort(
      (left, right) =>
        left.rank - right.rank || (right.lines.at(-1)?.at ?? 0) - (left.lines.at(-1)?.at ?? 0),
    )
    .slice(0, LOGS_MAX)
    .flatMap(({ lines }) => lastDistinct(lines));
}

/** An error that the load also caused before the first fault is not due to that fault. */
function newErrorsIn(log: readonly LogLine[], { loadAt, from }: Start): readonly LogLine[] {
  const errors = log.filter(({ text }) => isErrorLine(text));
  const earlier = errors.filter(({ at }) => at >= loadAt && at < from);
  const usual = new Set(earlier.map(({ text }) => gistOf(text)));
  return errors.filter(({ at, text }) => at >= from && !usual.has(gistOf(text)));
}

function lastDistinct(lines: readonly LogLine[]): readonly Quote[] {
  const byGist = new Map<string, Quote>();
  for (const { process, text } of lines) {
    const gist = gistOf(text);
    const count = 1 + (byGist.get(gist)?.count ?? 0);
    // A map keeps the order of insertion, and the last occurrence decides.
    byGist.delete(gist);
    byGist.set(gist, { kind: "log", source: process, text: clipped(text), count });
  }
  const all = [...byGist.values()];
  // The line that names the next attempt explains a wait, however many errors follow it.
  const retry = all.slice(0, -LINES_MAX).findLast(({ text }) => announcedWaitUs(text) !== null);
  return retry === undefined ? all.slice(-LINES_MAX) : [retry, ...all.slice(1 - LINES_MAX)];
}

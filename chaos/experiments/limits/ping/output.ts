/**
 * Reads the output of mtr, fping, ping and tcping. Windows and iputils translate every word, and
 * Windows uses the console's code page, so lines are recognised by their shape.
 */
import { stripVTControlCharacters } from "node:util";
import { readFping, readMtr } from "./reports.ts";
import {
  inOrder,
  NUMBER,
  numberOf,
  type PingRun,
  type Refuse,
  type Replies,
  type Summary,
} from "./run.ts";

type Counts = Pick<PingRun, "sent" | "received">;

/** The unit is `ms`, the Spanish `m`, or a word in another script or encoding. */
const TIME = new RegExp(
  String.raw`(?<!ttl ?|bytes ?|seq|hlim)[=<] ?${NUMBER} ?(?:ms|m\b|[^\x00-\x7f\s]+(?=\s+ttl|\s*$))`,
  "gi",
);
/** The line of a failed ping. tcping prints a time on it, which is no round trip. */
const FAILURE = /no (?:response|reply)|port is closed|timed? ?out/i;
const SEQUENCE = /(?:seq[= ]|icmp_req=)(\d+)/;
const SEQUENCE_WRAP = 65_536;
const UNIX_COUNTS = /^[^\d=]*(\d+) ?[^\d,、=.]*[,、] ?[^\d=]*(\d+)(?![\d.])[^=]*?[,、][^=]*%[^=]*$/;
const UNIX_TIMES = new RegExp(`[=:] ?${NUMBER}/${NUMBER}/${NUMBER}(?:/${NUMBER})?`);
/** Sent, received and lost, and then a bracket. Some languages put the percentage on the next line. */
const WINDOWS_COUNTS = /= ?(\d+)[^\d=]+= ?(\d+)[^\d=]+= ?(\d+)[,.]?\s*(?:\(.*)?$/;
const TCPING_COUNTS = /^(\d+) successful, (\d+) failed/;
/** Windows counts "destination unreachable" as received. It comes from an address, without a time. */
const ICMP_ERROR = /\d\.\d+\.\d+\.\d[^:=]*: ?[^\d=]+$/;
/** The length of the run, which iputils prints after the loss. */
const TOTAL_TIME = /%[^%\d]*(\d+) ?(?:ms|[^ -~])/;
const WINDOWS_WAIT_MS = 4_000;
/** Of `ping -D` and `fping -D`, in seconds since 1970. */
const TIMESTAMP = /^\[(\d{9,10}(?:\.\d+)?)\]/;
/** No tool prints a longer line, except for fping's list of times. */
const LINE_MAX = 400;

export function parsePing(text: string, refuse: Refuse): PingRun {
  const all = stripVTControlCharacters(text)
    .split(/[\r\n]+/)
    .map((line) => line.normalize("NFKC").replace(/\s+/g, " ").trim())
    .filter((line) => line !== "" && !/DUP!|duplicate for/.test(line));
  const lines = all.filter(({ length }) => length <= LINE_MAX);
  const run = readFping(all, refuse) ?? readMtr(all, refuse) ?? readPing(lines, refuse);
  const { sent, received, times, summary } = run;
  if (received <= 0 || (times.length === 0 && summary === null))
    refuse(`has no ping replies${received <= 0 && sent > 1 ? `: all ${sent} were lost` : ""}`);
  if (Math.max(received, times.length) > sent)
    refuse(`has ${Math.max(received, times.length)} replies to ${sent} pings: keep one whole run`);
  if (summary !== null && (summary.mean < summary.min || summary.mean > summary.max))
    refuse("has a mean outside of its shortest and longest time");
  const pings = times.length < received ? null : (run.pings ?? pingsOf(lines, sent));
  // Without sequence numbers it is Windows or tcping, which wait for a reply before the next ping.
  const isSerial = run.pings === undefined && !lines.some((line) => SEQUENCE.test(line));
  return { ...run, pings, lossWaitMs: isSerial ? WINDOWS_WAIT_MS : 0, ...paceOf(lines, sent) };
}

function pingsOf(lines: readonly string[], sent: number): (number | null)[] | null {
  const replies = lines.filter((line) => timeIn(line) !== null);
  if (replies.every((line) => SEQUENCE.test(line))) {
    const offset = Number(SEQUENCE.exec(replies[0] ?? "")?.[1]);
    const numbered = unwrapped(replies).map((number, index) => ({
      number: offset + number,
      ms: timeIn(replies[index] ?? "") ?? 0,
    }));
    return inOrder(numbered, sent);
  }
  const listed = pingLines(lines).map(timeIn);
  // Without as many failures as the summary counts, the lost pings cannot be placed.
  return listed.length < sent ? null : listed.slice(0, sent);
}

function paceOf(
  lines: readonly string[],
  sent: number,
): Pick<PingRun, "intervalMs" | "startedAtMs"> {
  const stamped = lines.filter((line) => TIMESTAMP.test(line));
  const timeOf = (line = ""): number => 1_000 * Number(TIMESTAMP.exec(line)?.[1]);
  const total = lines.find((line) => UNIX_COUNTS.test(line)) ?? "";
  const totalMs = Number(TOTAL_TIME.exec(total)?.[1]);
  const spanMs = totalMs > 0 ? totalMs : timeOf(stamped.at(-1)) - timeOf(stamped[0]);
  const intervalMs = spanMs > 0 && sent > 1 ? Number((spanMs / (sent - 1)).toPrecision(2)) : 1_000;
  return { intervalMs, ...(stamped.length > 0 && { startedAtMs: timeOf(stamped[0]) }) };
}

function readPing(lines: readonly string[], refuse: Refuse): Replies {
  const totals = lines.flatMap((line) => countsIn(line) ?? []);
  if (totals.length > 1) refuse(`holds ${totals.length} ping summaries: keep one run`);
  const times = lines.flatMap((line) => timeIn(line) ?? []);
  const summary = lines.map(summaryIn).find((found) => found !== null) ?? null;
  const [total] = totals;
  const isNumbered = lines.some((line) => SEQUENCE.test(line));
  if (total === undefined) {
    const sent = isNumbered ? countBySequence(lines) : pingLines(lines).length;
    return { sent, received: times.length, times, summary };
  }
  const isWindows = !isNumbered && lines.some((line) => WINDOWS_COUNTS.test(line));
  const errors = isWindows ? lines.filter((line) => ICMP_ERROR.test(line)).length : 0;
  const received = Math.max(Math.min(times.length, total.received), total.received - errors);
  return { sent: total.sent, received, times, summary };
}

/** A reply has one time. The summary of Windows has three. */
function timeIn(line: string): number | null {
  const [found, other] = line.matchAll(TIME);
  const isReply = /:|tcp_conn/i.test(line) && !FAILURE.test(line) && countsIn(line) === null;
  return found !== undefined && other === undefined && isReply ? numberOf(found[1]) : null;
}

function countsIn(line: string): Counts | null {
  const [, good, bad] = (TCPING_COUNTS.exec(line) ?? []).map(Number);
  if (good !== undefined) return { sent: good + (bad ?? 0), received: good };
  const [, sent, received = 0] = (line.includes("%") ? (UNIX_COUNTS.exec(line) ?? []) : []).map(
    Number,
  );
  if (sent !== undefined) return { sent, received };
  const [, all = 0, answered = 0, lost = -1] = (WINDOWS_COUNTS.exec(line) ?? []).map(Number);
  return all === answered + lost && !/ttl/i.test(line) ? { sent: all, received: answered } : null;
}

function summaryIn(line: string): Summary | null {
  const unix = /[^\d/]\/.*[^\d/]\/.*[=:]/.test(line) ? UNIX_TIMES.exec(line) : null;
  if (unix !== null) {
    const [, min = 0, mean = 0, max = 0] = unix.map(numberOf);
    return { min, mean, max, deviation: unix[4] === undefined ? undefined : numberOf(unix[4]) };
  }
  const times = [...line.matchAll(new RegExp(`= ?${NUMBER} ?(?:ms|[^\\x00-\\x7f、])`, "g"))];
  if (times.length !== 3 || /ttl/i.test(line) || countsIn(line) !== null) return null;
  const [min = 0, mean = 0, max = 0] = times.map(([, ms]) => numberOf(ms)).sort((a, b) => a - b);
  return { min, mean, max };
}

function countBySequence(lines: readonly string[]): number {
  const numbers = unwrapped(lines).sort((a, b) => a - b);
  return (numbers.at(-1) ?? 0) - (numbers[0] ?? 0) + 1;
}

/**
 * Sequence numbers relative to the first. They wrap at 16 bits, and a late reply can follow its
 * successors.
 */
function unwrapped(lines: readonly string[]): number[] {
  const numbers = lines.flatMap((line) => SEQUENCE.exec(line)?.slice(1).map(Number) ?? []);
  let at = 0;
  return numbers.map((number, index) => {
    const step = number - (numbers[index - 1] ?? number);
    at += step < -SEQUENCE_WRAP / 2 ? step + SEQUENCE_WRAP : step;
    if (step > SEQUENCE_WRAP / 2 && at >= SEQUENCE_WRAP - 1) at -= SEQUENCE_WRAP;
    return at;
  });
}

/**
 * Windows prints one line for each ping, and that of a failure is a sentence. The pings follow a
 * heading that ends with a colon.
 */
function pingLines(lines: readonly string[]): readonly string[] {
  const firstReply = lines.findIndex((line) => timeIn(line) !== null);
  const lastReply = lines.findLastIndex((line) => timeIn(line) !== null);
  const heading = lines.slice(0, firstReply).findLastIndex((line) => line.endsWith(":"));
  const isFailure = (line: string, index: number): boolean =>
    FAILURE.test(line) || /[.。\ufffd]$/.test(line) || (index > firstReply && index < lastReply);
  return lines.filter((line, at) => timeIn(line) !== null || (at > heading && isFailure(line, at)));
}

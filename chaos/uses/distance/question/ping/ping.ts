/**
 * Parses the output of ping and tcping. Windows and iputils translate every word, and
 * Windows uses the console's code page, so lines are recognised by their shape.
 */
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

/** The unit is `ms`, `us`, `s`, the Spanish `m`, or a word in another script or encoding. */
const TIME = new RegExp(
  String.raw`(?<!ttl ?|bytes ?|seq|hlim)[=<] ?${NUMBER} ?(ms|m\b|[uμ]?s(?:ec)?\b|[^\x00-\x7f\s]+(?=\s+ttl|\s*$))`,
  "gi",
);
/** The line of a failed ping. tcping prints a time on it, which is no round trip. */
const FAILURE =
  /no (?:response|reply)|port is closed|timed? ?out|unreachable|fail(?:ed|ure)|expired|^ping: send/i;
const SEQUENCE = /(?:seq[= ]|icmp_req=)(\d+)/;
const SEQUENCE_WRAP = 65_536;
const UNIX_COUNTS = /^[^\d=]*(\d+) ?[^\d,、=.]*[,、] ?[^\d=]*(\d+)(?![\d.])[^=]*?[,、][^=]*%[^=]*$/;
const UNIX_TIMES = new RegExp(`[=:] ?${NUMBER}/${NUMBER}/${NUMBER}(?:/${NUMBER})?`);
/** Sent, received and lost, and then a bracket. Some languages put the percentage on the next line. */
const WINDOWS_COUNTS = /= ?(\d+)[^\d=]+= ?(\d+)[^\d=]+= ?(\d+)[,.]?\s*(?:\(.*)?$/;
const TCPING_COUNTS = /^(\d+) successful, (\d+) failed/;
/** Windows counts "destination unreachable" as received. It comes from an address, without a time. */
const ICMP_ERROR = /\d\.\d+\.\d+\.\d+[^\d:=]*: ?[^\d=]+$/;
/** The length of the run, which iputils prints after the loss. */
const TOTAL_TIME = /%[^%\d]*(\d+) ?(?:ms|[^ -~])/;
const WINDOWS_WAIT_MS = 4_000;
/** These are known whatever a logger put around them. */
const ENGLISH_COUNTS = /(?<![\d.,])(\d+) packets transmitted, (\d+) (?:packets )?received/;
const CISCO_COUNTS = /Success rate is \d+ percent \((\d+)\/(\d+)\)/;
/** Tells a reply from any other line of a log that has a time. */
const NETWORK = /ttl|hlim|seq|tcp|\bfrom\b|\d\.\d+\.\d+\.\d|::|(?::[\da-f]+){7}/i;
const IPV4 = /\b\d{1,3}(?:\.\d{1,3}){3}\b/g;
const HEADING = /\bPING6?[ (].*\d/;
/** Headings, an interrupt, and the parts of a summary that repeat its counts. */
const DECORATION =
  /--- .* ---|:$|^\^C$|^Control-C$|^\([^=]*%[^=]*\)[,.]?$|^\d+ probes sent|^Ping statistics|^PATTERN:/;
/** No ping prints a longer line. */
const LINE_MAX = 400;

export const isPingReply = (line: string): boolean =>
  line.length <= LINE_MAX && timeIn(line) !== null;
export const isPingSummary = (line: string): boolean =>
  line.length <= LINE_MAX && (countsIn(line) ?? summaryIn(line)) !== null;

export function readPing(all: readonly string[], refuse: Refuse): Replies {
  const lines = all.filter(({ length }) => length <= LINE_MAX);
  const replies = lines.filter(isPingReply);
  const isNumbered = (replies.length > 0 ? replies : lines).some((line) => SEQUENCE.test(line));
  const listed = isNumbered ? lines.filter(isNumberedPing) : pingLines(lines);
  const known = new Set(listed);
  const others = lines.filter((line) => !known.has(line));
  checkOneRun(replies, others, refuse);
  const times = listed.flatMap((line) => timeIn(line) ?? []);
  const totalLine = others.find((line) => countsIn(line) !== null) ?? "";
  const total = countsIn(totalLine);
  const hasStart = others.some((line) => HEADING.test(line));
  const sent = total?.sent ?? (isNumbered ? countBySequence(listed, hasStart) : listed.length);
  const counted = total?.received ?? times.length;
  const isWindows = !isNumbered && WINDOWS_COUNTS.test(totalLine);
  const errors = isWindows ? lines.filter((line) => ICMP_ERROR.test(line)).length : 0;
  const isKnown = (line: string): boolean =>
    known.has(line) ||
    isPingSummary(line) ||
    (line.length <= LINE_MAX && (HEADING.test(line) || DECORATION.test(line)));
  return {
    sent,
    received: Math.max(Math.min(times.length, counted), counted - errors),
    times,
    summary: others.map(summaryIn).find((found) => found !== null) ?? null,
    pings: isNumbered ? bySequence(listed, sent, refuse) : byLine(listed, sent),
    // Without sequence numbers it is Windows or tcping, which wait for a reply before the next ping.
    lossWaitMs: isNumbered ? 0 : WINDOWS_WAIT_MS,
    isTotalled: total !== null,
    totalMs: Number(TOTAL_TIME.exec(totalLine)?.[1]),
    unread: all.filter((line) => !isKnown(line)),
  };
}

function checkOneRun(replies: readonly string[], others: readonly string[], refuse: Refuse): void {
  const summaries = Math.max(
    ...[countsIn, summaryIn].map((read) => others.filter((line) => read(line) !== null).length),
  );
  if (summaries > 1) refuse(`holds ${summaries} ping summaries: keep one run`);
  const starts = others.filter((line) => HEADING.test(line) && !line.includes("---")).length;
  if (starts > 1) refuse(`holds ${starts} runs of ping: keep one whole run`);
  const sources = new Set(
    replies.flatMap((line) => line.match(IPV4)?.at(-1) ?? /from (\S+:\S+): /.exec(line)?.[1] ?? []),
  );
  if (sources.size > 1)
    refuse(`has replies from ${sources.size} addresses: keep the lines of the other site`);
}

/** A reply or a failure. A reply whose time is cut off or unreadable is neither. */
function isNumberedPing(line: string): boolean {
  return (
    SEQUENCE.test(line) &&
    (isPingReply(line) || FAILURE.test(line) || !/ttl=|bytes from/i.test(line))
  );
}

function bySequence(listed: readonly string[], sent: number, refuse: Refuse): PingRun["pings"] {
  const offset = Number(SEQUENCE.exec(listed[0] ?? "")?.[1]);
  const numbered = unwrapped(listed).map((number, index) => ({
    number: offset + number,
    ms: timeIn(listed[index] ?? "") ?? Number.NaN,
  }));
  return inOrder(numbered, sent, refuse);
}

/** Without as many failures as the summary counts, the lost pings cannot be placed. */
function byLine(listed: readonly string[], sent: number): PingRun["pings"] {
  if (listed.length < sent || listed.slice(sent).some(isPingReply)) return null;
  return listed.slice(0, sent).map(timeIn);
}

/** A reply has one time. The summary of Windows has three. */
function timeIn(line: string): number | null {
  const [found, other] = line.matchAll(TIME);
  if (found === undefined || other !== undefined || !NETWORK.test(line)) return null;
  if (!/:|tcp_conn/i.test(line) || FAILURE.test(line) || countsIn(line) !== null) return null;
  const [, amount, unit = ""] = found;
  if (/^[uμ]s/i.test(unit)) return numberOf(amount) / 1_000;
  return numberOf(amount) * (/^s/i.test(unit) ? 1_000 : 1);
}

function countsIn(line: string): Counts | null {
  const [, good, bad] = (TCPING_COUNTS.exec(line) ?? []).map(Number);
  if (good !== undefined) return { sent: good + (bad ?? 0), received: good };
  const cisco = CISCO_COUNTS.exec(line);
  if (cisco !== null) return { sent: Number(cisco[2]), received: Number(cisco[1]) };
  const unix = ENGLISH_COUNTS.exec(line) ?? (line.includes("%") ? UNIX_COUNTS.exec(line) : null);
  const [, sent, received = 0] = (unix ?? []).map(Number);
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

/** @param hasStart the file has ping's heading, so the pings before its first number were lost */
function countBySequence(lines: readonly string[], hasStart: boolean): number {
  const numbers = unwrapped(lines).sort((a, b) => a - b);
  const [least = 0] = numbers;
  const first = Number(SEQUENCE.exec(lines[0] ?? "")?.[1] ?? 0) + least;
  return (numbers.at(-1) ?? 0) - least + 1 + (hasStart ? Math.max(0, first - 1) : 0);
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
  // In a code page, the full stop of another script is not recognisable.
  const isSentence = (line: string, index: number): boolean =>
    /[^.][.。\ufffd]$/.test(line) ||
    (/[^ -~]/.test(line) && index > firstReply && index < lastReply);
  const isFailure = (line: string, index: number): boolean =>
    (FAILURE.test(line) || ICMP_ERROR.test(line) || isSentence(line, index)) &&
    !line.startsWith("#") &&
    !DECORATION.test(line) &&
    !isPingSummary(line);
  return lines.filter((line, at) => timeIn(line) !== null || (at > heading && isFailure(line, at)));
}

/**
 * Reads the output of `ping` on Linux, macOS and Windows. Windows translates every word and uses
 * the console's code page, so its lines are recognised by their shape.
 */
import { max, mean, standardDeviation } from "simple-statistics";
import { UsageError } from "../../../harness/support/usage-error.ts";

export interface PingSummary {
  readonly sent: number;
  readonly received: number;
  readonly meanMs: number;
  readonly deviationMs: number;
  readonly maxMs: number;
}

type Times = Omit<PingSummary, "sent" | "received">;
type Counts = Pick<PingSummary, "sent" | "received">;

const NUMBER = String.raw`(\d+(?:[.,]\d+)?)`;
/** The unit is `ms`, or a word in another script or encoding. */
const TIME = new RegExp(
  String.raw`(?<!ttl ?|bytes ?|seq|hlim)[=<] ?${NUMBER} ?(?:ms|[^\x00-\x7f\s]+(?=\s+ttl|\s*$))`,
  "gi",
);
const SEQUENCE = /(?:seq[= ]|icmp_req=)(\d+)/;
const UNIX_COUNTS = /^(\d+) [^\d,=]+, (\d+) [^\d=]+,.*%/;
const UNIX_TIMES = new RegExp(`= ${NUMBER}/${NUMBER}/${NUMBER}/${NUMBER} ms`);
/** Sent, received and lost, and then a bracket. Some languages put the percentage on the next line. */
const WINDOWS_COUNTS = /= ?(\d+)[^\d=]+= ?(\d+)[^\d=]+= ?(\d+)\s*(?:[(（].*)?$/;

const numberOf = (text = ""): number => Number(text.replace(",", "."));

/** @throws UsageError */
export function parsePing(text: string, name: string): PingSummary {
  const refuse = (why: string): UsageError =>
    new UsageError(
      `${name} ${why}`,
      "Example: faultline limits --ping ping.txt\nAt one site, run: ping -c 1000 <other site> > ping.txt (on Windows, -n 1000)",
    );
  const lines = text
    .split(/[\r\n]+/)
    .map((line) => line.normalize("NFKC").replace(/\s+/g, " ").trim())
    .filter((line) => line !== "" && !line.includes("DUP!"));
  const summaries = lines.flatMap((line) => countsIn(line) ?? []);
  if (summaries.length > 1) throw refuse(`holds ${summaries.length} ping summaries: keep one run`);
  const replies = lines.filter((line) => timeIn(line) !== null);
  const times = timesOf(lines, replies);
  if (times === null) throw refuse("has no ping replies");
  const [summary] = summaries;
  const isUnix = lines.some((line) => SEQUENCE.test(line) || UNIX_COUNTS.test(line));
  // Windows counts "destination unreachable" as received, so its replies are counted here.
  const counts = isUnix
    ? (summary ?? countBySequence(lines, replies))
    : { sent: summary?.sent ?? countByLines(lines), received: replies.length };
  if (counts.received === 0 || counts.received > counts.sent)
    throw refuse(`has ${counts.received} replies to ${counts.sent} pings: keep one whole run`);
  return { ...counts, ...times };
}

/** A reply has one time. The summary of Windows has three. */
function timeIn(line: string): number | null {
  const found = [...line.matchAll(TIME)];
  if (found.length !== 1 || !line.includes(":") || countsIn(line) !== null) return null;
  return numberOf(found[0]?.[1]);
}

function countsIn(line: string): Counts | null {
  const [, sent, received] = UNIX_COUNTS.exec(line) ?? [];
  if (sent !== undefined) return { sent: Number(sent), received: Number(received) };
  const [, all = 0, answered = 0, lost = -1] = (WINDOWS_COUNTS.exec(line) ?? []).map(Number);
  return all === answered + lost && !/ttl/i.test(line) ? { sent: all, received: answered } : null;
}

/** The summary covers the whole run, even if lines were left out. */
function timesOf(lines: readonly string[], replies: readonly string[]): Times | null {
  const summary = lines.map((line) => UNIX_TIMES.exec(line)).find((found) => found !== null);
  if (summary !== undefined) {
    const [, , meanMs = 0, maxMs = 0, deviationMs = 0] = summary.map(numberOf);
    return { meanMs, deviationMs, maxMs };
  }
  const times = replies.map((line) => timeIn(line) ?? 0);
  if (times.length === 0) return null;
  return { meanMs: mean(times), deviationMs: standardDeviation(times), maxMs: max(times) };
}

function countBySequence(lines: readonly string[], replies: readonly string[]): Counts {
  const numbers = lines.flatMap((line) => SEQUENCE.exec(line)?.slice(1).map(Number) ?? []);
  const span = numbers.length === 0 ? 0 : max(numbers) - numbers.reduce((a, b) => Math.min(a, b));
  return { sent: span + 1, received: replies.length };
}

/** Windows prints one line for each ping, with or without a reply. */
function countByLines(lines: readonly string[]): number {
  const isReply = (line: string): boolean => timeIn(line) !== null;
  return lines.findLastIndex(isReply) - lines.findIndex(isReply) + 1;
}

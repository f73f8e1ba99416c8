/**
 * Reads the output of `ping` on Linux, macOS and Windows. Windows translates every word and uses
 * the console's code page, so its lines are recognised by their shape.
 */

import { resolve } from "node:path";
import { max, mean, standardDeviation } from "simple-statistics";
import { MIB, readTextSync } from "../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { badFlag, rangeOf, type SweepFlags } from "./flags.ts";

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

export interface Linked {
  /** With `rtt`, `jitter` and `loss` filled in. The user's own jitter and loss take precedence. */
  readonly flags: SweepFlags;
  readonly cautions: readonly string[];
}

/** Fewer pings without a loss cannot rule out 0.1 %, which is enough to decide a p99. */
const PINGS_WANTED = 3_000;
const SPIKE_MS = 5;

/**
 * The round trip, jitter and loss that reproduce the ping run of `--ping`.
 * @throws UsageError
 */
export function withLink(flags: SweepFlags, cwd: string): Linked {
  const { ping: link } = flags;
  if (link === undefined) return { flags, cautions: [] };
  if ((rangeOf(flags) ?? flags.points) !== undefined)
    throw badFlag("--ping sets the round trip: leave out the distance", "--ping ping.txt");
  const { sent, received, meanMs, deviationMs, maxMs } = parsePing(read(link, cwd), link);
  // Each direction varies uniformly, and loses packets, independently of the other.
  const jitterMs = deviationMs * Math.sqrt(1.5);
  const lossPercent = 100 * (1 - Math.sqrt(received / sent));
  if (meanMs > 500 || lossPercent > 50) {
    const found = `a round trip of ${meanMs.toFixed(0)} ms and ${received} replies to ${sent} pings`;
    throw badFlag(`${link} shows ${found}, which no cluster can use`, "--ping ping.txt");
  }
  const text = (value: number, unit: string): string => `${Number(value.toFixed(4))}${unit}`;
  const cautions: string[] = [];
  if (received === sent && sent < PINGS_WANTED && flags.loss === undefined) {
    const hidden = Number((100 * (1 - 0.05 ** (1 / sent))).toPrecision(2));
    cautions.push(
      `${link} shows no loss, but ${sent} pings can miss a loss of ${hidden} %. Send ${PINGS_WANTED}, or add --loss.`,
    );
  }
  if (maxMs > meanMs + 2 * jitterMs + SPIKE_MS)
    cautions.push(`${link} has spikes of up to ${maxMs} ms, which the jitter does not reproduce.`);
  const { jitter = text(jitterMs, "ms"), loss = text(lossPercent, "%") } = flags;
  return { flags: { ...flags, rtt: text(meanMs, "ms"), jitter, loss }, cautions };
}

function read(path: string, cwd: string): string {
  try {
    return readTextSync(resolve(cwd, path), { maxBytes: 32 * MIB });
  } catch (error: unknown) {
    throw error instanceof UsageError ? badFlag(error.message, "--ping ping.txt") : error;
  }
}

/**
 * Reads the output of mtr, fping, ping and tcping. Every line is either used or reported as left
 * out, and the listed replies must agree with the file's own summary.
 */
import { max, mean } from "simple-statistics";
import { isFpingReply, readFping } from "./fping.ts";
import { describeLine, type Line, linesOf } from "./lines.ts";
import { readMtr } from "./mtr.ts";
import { paceOf } from "./pace.ts";
import { isPingReply, isPingSummary, readPing } from "./ping.ts";
import type { PingRun, Refuse, Replies } from "./run.ts";

const DUPLICATE = /DUP!|duplicate for/;
const DISK_TOOL =
  /\): request=\d+ time=|ioping statistics|\(groupid=\d|"fio version"|sync percentiles|^fdatasync \d/;
const HTTPING = /^connected to .{1,300} seq=\d+ time=/;
/** A line that may be a reply or a count of lost pings. */
const MEASUREMENT = /\d ?%|\b(?:ttl|time)[=<]/i;

export function parsePing(file: string, refuse: Refuse): PingRun {
  const all = linesOf(file);
  const lines = all.filter(({ text }) => !DUPLICATE.test(text));
  const duplicates = all.length - lines.length;
  const run = repliesOf(
    lines.map(({ text }) => text),
    refuse,
  );
  checkCounts(run, refuse);
  const pings = run.times.length < run.received ? null : (run.pings ?? null);
  const ordered = { ...run, pings, lossWaitMs: run.lossWaitMs ?? 0 };
  const stamped = lines.filter(
    ({ text, atMs }) => atMs !== undefined && (isPingReply(text) || isFpingReply(text)),
  );
  const pace = paceOf(ordered, stamped, run.totalMs ?? Number.NaN);
  const cautions = [
    ...leftOut(run, lines, refuse),
    // ping includes the times of duplicates in its summary.
    ...(duplicates > 0
      ? [`has duplicate replies, which were left out: ${duplicates}.`]
      : compareTimes(run, refuse)),
    ...pace.cautions,
    ...(run.isTotalled
      ? []
      : ["has no summary, so pings lost after its last line are not counted."]),
  ];
  return { ...ordered, ...pace, cautions };
}

function repliesOf(lines: readonly string[], refuse: Refuse): Replies {
  if (lines.some((line) => DISK_TOOL.test(line)))
    refuse(
      "measures a disk, not a link: give --flush a time, or the output of fio or pg_test_fsync",
    );
  if (lines.some((line) => HTTPING.test(line)))
    refuse("times whole HTTP requests, which take several round trips");
  const [report, other] = [readFping(lines, refuse), readMtr(lines, refuse)].filter(
    (found) => found !== null,
  );
  if (report === undefined) return readPing(lines, refuse);
  if (other !== undefined || report.unread.some((line) => isPingReply(line) || isPingSummary(line)))
    refuse("holds the output of several tools: keep one run");
  return report;
}

function checkCounts({ sent, received, times, summary }: Replies, refuse: Refuse): void {
  if (received <= 0 || (times.length === 0 && summary === null))
    refuse(`has no ping replies${received <= 0 && sent > 1 ? `: all ${sent} were lost` : ""}`);
  if (Math.max(received, times.length) > sent)
    refuse(`has ${Math.max(received, times.length)} replies to ${sent} pings: keep one whole run`);
  if (times.length > received)
    refuse(`lists ${times.length} replies, but its summary counts ${received}: keep one whole run`);
  if (summary !== null && (summary.mean < summary.min || summary.mean > summary.max))
    refuse("has a mean outside of its shortest and longest time");
}

/** Compares the listed replies with the summary, and returns the cautions. */
function compareTimes({ times, received, summary }: Replies, refuse: Refuse): readonly string[] {
  if (summary === null || times.length === 0) return [];
  // Windows prints whole milliseconds, and iputils three digits.
  const differs = (ms: number, otherMs: number): boolean => Math.abs(ms - otherMs) > 1 + ms / 100;
  const isWhole = times.length === received;
  const meanMs = Number(mean([...times]).toFixed(3));
  const maxMs = max([...times]);
  if (isWhole && differs(meanMs, summary.mean))
    refuse(
      `lists replies with a mean of ${meanMs} ms, but its summary has ${summary.mean} ms: keep one whole run`,
    );
  if (!differs(maxMs, summary.max) || (!isWhole && maxMs < summary.max)) return [];
  const used = isWhole ? "The replies count" : "The summary counts";
  return [`lists replies of up to ${maxMs} ms, but its summary has ${summary.max} ms. ${used}.`];
}

/** The caution about unread lines. Without a summary, nothing would make up for a measurement. */
function leftOut(run: Replies, lines: readonly Line[], refuse: Refuse): readonly string[] {
  const texts = new Set(run.unread);
  const unread = lines.filter(({ text }) => texts.has(text) && /[\p{L}\d]/u.test(text));
  const [first] = unread;
  if (first === undefined) return [];
  // A ping that is killed leaves its last reply unfinished.
  const isCutReply = (line: Line): boolean => line === lines.at(-1) && !line.text.includes("%");
  const measurement = unread.find((line) => MEASUREMENT.test(line.text) && !isCutReply(line));
  if (measurement !== undefined && !run.isTotalled)
    refuse(`has a reply or a summary that cannot be read: ${describeLine(measurement)}`);
  const count =
    unread.length === 1
      ? "a line that was left out:"
      : `${unread.length} lines that were left out, such as`;
  return [`has ${count} ${describeLine(measurement ?? first)}.`];
}

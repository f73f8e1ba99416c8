/**
 * Reads the output of mtr, fping, ping and tcping. Windows and iputils translate every word, and
 * Windows uses the console's code page, so lines are recognised by their shape.
 */
import { stripVTControlCharacters } from "node:util";

/** What a file says about a link. Times are in milliseconds. */
export interface PingRun {
  readonly sent: number;
  readonly received: number;
  /** Of the replies that the file lists. */
  readonly times: readonly number[];
  readonly summary: Summary | null;
  /** The longest run of lost pings, if the file numbers all its replies. */
  readonly lostInRow?: number;
}

export interface Summary {
  readonly min: number;
  readonly mean: number;
  readonly max: number;
  readonly deviation?: number | undefined;
}

/** Ends the reading. The text follows the file's name. */
type Refuse = (why: string) => never;

const NUMBER = String.raw`(\d+(?:[.,]\d+)?)`;
const numberOf = (text = ""): number => Number.parseFloat(text.replace(",", "."));

const MTR_HEAD = /\b(?:Snt|Sent)\b.*\b(?:Avg|Avrg)\b/;
/** The head up to its last column. */
const MTR_COLUMNS = /^.*\b(?:StDev|Wrst|Best|Avg|Last|Gmean|J[a-z]{3}|Drop|Rcv|Snt)\b/;
const MTR_FIELD = /["<](Loss|Snt|Avg|Best|Wrst|StDev)%?(?:" ?:|>) ?"?([\d.]+)/g;
/** A numbered hop, a row of WinMTR, or one of `--csv`. */
const MTR_ROW = /^(?:\d+\.(?!\d)|\|.*\d|"?MTR\.)/;

/** Only the last hop counts: routers on the way often ignore pings. Null for another tool. */
function readMtr(lines: readonly string[], refuse: Refuse): PingRun | null {
  const heads = lines.filter((line) => MTR_HEAD.test(line) && !line.includes("{"));
  if (heads.length > 1) refuse(`holds ${heads.length} reports of mtr: keep one run`);
  const [head] = heads;
  const fields = new Map<string, string>();
  if (head === undefined) {
    for (const [, name = "", value = ""] of lines.join(" ").matchAll(MTR_FIELD))
      fields.set(name, value);
    if (fields.size === 0) return null;
  } else {
    const separator = /Snt"?([,;])/.exec(head)?.[1] ?? /[ |]+/;
    const cells = (line = ""): string[] =>
      line
        .replace(/"|[ |,;]+$/g, "")
        .split(separator)
        .reverse();
    const row = cells(lines.findLast((line) => MTR_ROW.test(line)));
    for (const [index, name] of cells(MTR_COLUMNS.exec(head)?.[0]).entries())
      fields.set(name, row[index] ?? "");
  }
  const field = (...names: string[]): number =>
    numberOf(names.map((it) => fields.get(it)).find(Boolean));
  const sent = field("Snt", "Sent");
  const received =
    field("Recv", "Rcv") || Math.round(sent * (1 - field("Loss%", "Loss", "%") / 100));
  const summary = { min: field("Best"), mean: field("Avg", "Avrg"), max: field("Wrst") };
  if (!(received > 0))
    refuse("shows no reply from the last hop, so mtr did not reach the other site");
  if (Object.values(summary).some(Number.isNaN)) refuse("lacks one of mtr's Avg, Best and Wrst");
  const deviation = fields.has("StDev") ? field("StDev") : undefined;
  return { sent, received, times: [], summary: { ...summary, deviation } };
}

const HOST = String.raw`^(?:\[.*?\] )?(\S+)(?: \(\S+\))? : `;
const FPING_PROBE = new RegExp(String.raw`${HOST}\[(\d+)\], (?:\d+ bytes, ${NUMBER} ms)?`);
const FPING_LIST = new RegExp(String.raw`${HOST}([-\d][-\d., ]*)$`);
const FPING_COUNTS = new RegExp(
  String.raw`${HOST}xmt/rcv/%\w+ = (\d+)/(\d+)/(?:.*max = ${NUMBER}/${NUMBER}/${NUMBER})?`,
);

/** Null for another tool. */
function readFping(lines: readonly string[], refuse: Refuse): PingRun | null {
  const [probes = [], lists = [], counts = []] = [FPING_PROBE, FPING_LIST, FPING_COUNTS].map(
    (form) => lines.map((line) => form.exec(line)).filter((found) => found !== null),
  );
  const hosts = new Set([...probes, ...lists, ...counts].map(([, host]) => host));
  if (hosts.size === 0) return null;
  if (hosts.size > 1) refuse(`has ${hosts.size} targets: keep the lines of the other site`);
  if (lists.length + counts.length > 1) refuse("holds several summaries of fping: keep one run");
  const listed = lists[0]?.[2]?.split(" ") ?? probes.map(([, , , ms]) => ms ?? "-");
  const times = listed.map(numberOf).filter((ms) => ms >= 0);
  // Older releases print nothing for a probe that timed out.
  const span = Number(probes.at(-1)?.[2] ?? 0) - Number(probes[0]?.[2] ?? 0) + 1;
  const given = (counts[0] ?? []).map((it?: string) => (it === undefined ? it : numberOf(it)));
  const [, , sent = Math.max(span, listed.length), received = times.length] = given;
  const [min, mean = 0, max = 0] = given.slice(4);
  return { sent, received, times, summary: min === undefined ? null : { min, mean, max } };
}

type Counts = Pick<PingRun, "sent" | "received">;

/** The unit is `ms`, the Spanish `m`, or a word in another script or encoding. */
const TIME = new RegExp(
  String.raw`(?<!ttl ?|bytes ?|seq|hlim)[=<] ?${NUMBER} ?(?:ms|m\b|[^\x00-\x7f\s]+(?=\s+ttl|\s*$))`,
  "gi",
);
/** tcping prints how long it waited in vain. */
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
  const lostInRow = times.length < received ? 0 : longestGap(lines);
  return lostInRow === 0 ? run : { ...run, lostInRow };
}

function longestGap(lines: readonly string[]): number {
  const numbers = unwrapped(lines.filter((line) => timeIn(line) !== null)).sort((a, b) => a - b);
  return numbers.reduce(
    (most, at, index) => Math.max(most, at - (numbers[index - 1] ?? at) - 1),
    0,
  );
}

function readPing(lines: readonly string[], refuse: Refuse): PingRun {
  const totals = lines.flatMap((line) => countsIn(line) ?? []);
  if (totals.length > 1) refuse(`holds ${totals.length} ping summaries: keep one run`);
  const times = lines.flatMap((line) => timeIn(line) ?? []);
  const summary = lines.map(summaryIn).find((found) => found !== null) ?? null;
  const [total] = totals;
  const isNumbered = lines.some((line) => SEQUENCE.test(line));
  if (total === undefined) {
    const sent = isNumbered ? countBySequence(lines) : times.length + countFailures(lines);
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

/** Sequence numbers have 16 bits, and a late reply comes after its successors. */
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
function countFailures(lines: readonly string[]): number {
  const firstReply = lines.findIndex((line) => timeIn(line) !== null);
  const lastReply = lines.findLastIndex((line) => timeIn(line) !== null);
  const heading = lines.slice(0, firstReply).findLastIndex((line) => line.endsWith(":"));
  const isFailure = (line: string, index: number): boolean =>
    FAILURE.test(line) || /[.。\ufffd]$/.test(line) || (index > firstReply && index < lastReply);
  return lines.filter((line, at) => at > heading && timeIn(line) === null && isFailure(line, at))
    .length;
}

/** Parses the output of mtr and fping for `--ping`. `parsePing` tries these before plain ping. */
import { inOrder, NUMBER, numberOf, type Refuse, type Replies } from "./run.ts";

const MTR_HEAD = /\b(?:Snt|Sent)\b.*\b(?:Avg|Avrg)\b/;
/** The header line up to its last column. */
const MTR_COLUMNS = /^.*\b(?:StDev|Wrst|Best|Avg|Last|Gmean|J[a-z]{3}|Drop|Rcv|Snt)\b/;
const MTR_FIELD = /["<](Loss|Snt|Avg|Best|Wrst|StDev)%?(?:" ?:|>) ?"?([\d.]+)/g;
/** A numbered hop, a row of WinMTR, or one of `--csv`. */
const MTR_ROW = /^(?:\d+\.(?!\d)|\|.*\d|"?MTR\.)/;

/** Only the last hop counts: routers on the way often ignore pings. Null for another tool. */
export function readMtr(lines: readonly string[], refuse: Refuse): Replies | null {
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
    numberOf(names.map((name) => fields.get(name)).find(Boolean));
  const sent = field("Snt", "Sent");
  const received =
    field("Recv", "Rcv") || Math.round(sent * (1 - field("Loss%", "Loss", "%") / 100));
  const summary = { min: field("Best"), mean: field("Avg", "Avrg"), max: field("Wrst") };
  if (!(received > 0))
    refuse("shows no reply from the last hop, so mtr did not reach the other site");
  if (Object.values(summary).some(Number.isNaN)) refuse("lacks one of mtr's Avg, Best and Wrst");
  const deviation = fields.has("StDev") ? field("StDev") : undefined;
  const isCounted = ["Recv", "Rcv", "Drop"].some((name) => fields.has(name));
  const percent = fields.get("Loss%") ?? fields.get("Loss") ?? "";
  const digits = Math.max(1, percent.replace("%", "").split(/[.,]/)[1]?.length ?? 1);
  const hiddenLosses = isCounted ? 0 : Math.ceil(sent / (200 * 10 ** digits)) - 1;
  return { sent, received, times: [], summary: { ...summary, deviation }, hiddenLosses };
}

const HOST = String.raw`^(?:\[.*?\] )?(\S+)(?: \(\S+\))? : `;
const FPING_PROBE = new RegExp(String.raw`${HOST}\[(\d+)\], (?:\d+ bytes, ${NUMBER} ms)?`);
const FPING_LIST = new RegExp(String.raw`${HOST}([-\d][-\d., ]*)$`);
const FPING_COUNTS = new RegExp(
  String.raw`${HOST}xmt/rcv/%\w+ = (\d+)/(\d+)/(?:.*max = ${NUMBER}/${NUMBER}/${NUMBER})?`,
);

/** Null for another tool. */
export function readFping(lines: readonly string[], refuse: Refuse): Replies | null {
  const matching = (form: RegExp): RegExpExecArray[] =>
    lines.map((line) => form.exec(line)).filter((found) => found !== null);
  const probes = matching(FPING_PROBE);
  const lists = matching(FPING_LIST);
  const counts = matching(FPING_COUNTS);
  const hosts = new Set([...probes, ...lists, ...counts].map(([, host]) => host));
  if (hosts.size === 0) return null;
  if (hosts.size > 1) refuse(`has ${hosts.size} targets: keep the lines of the other site`);
  if (lists.length + counts.length > 1) refuse("holds several summaries of fping: keep one run");
  const listed = lists[0]?.[2]?.split(" ") ?? probes.map(([, , , ms]) => ms ?? "-");
  const times = listed.map(numberOf).filter((ms) => ms >= 0);
  // Older releases print nothing for a probe that timed out.
  const span = Number(probes.at(-1)?.[2] ?? 0) - Number(probes[0]?.[2] ?? 0) + 1;
  const given = (counts[0] ?? []).map((text?: string) =>
    text === undefined ? text : numberOf(text),
  );
  const [, , sent = Math.max(span, listed.length), received = times.length] = given;
  const [min, mean = 0, max = 0] = given.slice(4);
  const numbers = lists.length > 0 ? [...listed.keys()] : probes.map(([, , at]) => Number(at));
  const replies = listed.map((ms, index) => ({ number: numbers[index] ?? 0, ms: numberOf(ms) }));
  const pings = inOrder(replies, sent);
  return { sent, received, times, summary: min === undefined ? null : { min, mean, max }, pings };
}

/** Parses a report of mtr (text, CSV, JSON or XML) or of WinMTR. */

import { isIP } from "node:net";
import { cellsOf } from "../../../../../harness/support/input/csv.ts";
import { decimalOf } from "../../load/recording/table.ts";
import { numberOf, type Refuse, type Replies } from "./run.ts";

const HEAD = /^(?=.*\b(?:Snt|Sent)\b).*\b(?:Avg|Avrg)\b/;
const CSV_NAMES = "Mtr_Version Host Hop Ip Loss% Snt Rcv Drop Avg Best Wrst StDev".split(" ");
/** The header line up to its last column. */
const COLUMNS = /^.*\b(?:StDev|Wrst|Best|Avg|Last|Gmean|J[a-z]{3}|Drop|Rcv|Snt)\b/;
/** A numbered hop, a row of WinMTR, or one of `--csv`. */
const ROW = /^(?:\d+\.(?!\d)|.*\| ?\d+ ?\||(?:.*[,;] ?)?"?MTR\.)/;
/** Titles, and the further addresses and labels of a hop. */
const DECORATION =
  /^(?:Start:|Keys:|Packets Pings|My traceroute|\[MPLS|[|`]|WinMTR|(?:AS\S+ )?\S+[.:]\S+(?: \(\S+\))?$)/;
const FIELD = /["<](Loss|Snt|Rcv|Drop|Avg|Best|Wrst|StDev)%?(?:" ?:|>) ?"? ?(\d+(?:[.,]\d+)?)/g;
const MARKUP = /^[[\]{}"<]/;

/** The last hop of a report. */
interface Hop extends Pick<Replies, "unread"> {
  readonly fields: ReadonlyMap<string, string>;
  readonly host: string | undefined;
  /** What mtr was asked to reach. A report in text does not name it. */
  readonly target: string | undefined;
}

/** Only the last hop counts: routers on the way often ignore pings. Null for another tool. */
export function readMtr(lines: readonly string[], refuse: Refuse): Replies | null {
  const [hop, other] = [
    hopOfTable(lines.map(withUsualNames), refuse),
    hopOfMarkup(lines, refuse),
  ].filter((found) => found !== null);
  if (hop === undefined) return null;
  if (other !== undefined) refuse(severalReports(2));
  const { fields, host = "", target = "", unread } = hop;
  const textOf = (names: readonly string[]): string =>
    names.map((name) => fields.get(name)).find(Boolean) ?? "";
  const field = (...names: string[]): number => {
    const text = textOf(names);
    // In a row that was cut short, the columns shift onto the address.
    return /^\d+[.,]?\d*%?$/.test(text) ? numberOf(text) : decimalOf(text);
  };
  // A count is whole, so a spreadsheet's separator in it can only be one of thousands.
  const count = (...names: string[]): number => {
    const text = textOf(names);
    if (/^[1-9]\d{0,2}(?:[.,'’\s]\d{3})+$/.test(text)) return Number(text.replace(/\D/g, ""));
    return Number.isInteger(field(...names)) ? field(...names) : Number.NaN;
  };
  const sent = count("Snt", "Sent");
  const counted = fields.has("Drop") ? sent - count("Drop") : count("Recv", "Rcv");
  const isCounted = !Number.isNaN(counted);
  const received = isCounted ? counted : Math.round(sent * (1 - field("Loss%", "Loss", "%") / 100));
  const summary = { min: field("Best"), mean: field("Avg", "Avrg"), max: field("Wrst") };
  if (Number.isNaN(received) && host !== "(waiting")
    refuse("has no numbers under mtr's Loss% and Snt for the last hop: its row is cut or edited");
  if (!(received > 0))
    refuse("shows no reply from the last hop, so mtr did not reach the other site");
  if (isIP(host) === 4 && isIP(target) === 4 && host !== target)
    refuse(`ends at ${host}, so mtr did not reach ${target}`);
  if (Object.values(summary).some(Number.isNaN)) refuse("lacks one of mtr's Avg, Best and Wrst");
  const deviation = Number.isNaN(field("StDev")) ? undefined : field("StDev");
  const percent = fields.get("Loss%") ?? fields.get("Loss") ?? "";
  const digits = Math.max(1, percent.replace("%", "").split(/[.,]/)[1]?.length ?? 1);
  const hiddenLosses = isCounted ? 0 : Math.ceil(sent / (200 * 10 ** digits)) - 1;
  return {
    sent,
    received,
    times: [],
    summary: { ...summary, deviation },
    hiddenLosses,
    isTotalled: true,
    lastHop: hop.host,
    unread,
  };
}

const severalReports = (count: number): string => `holds ${count} reports of mtr: keep one run`;

/** A spreadsheet's user may have changed the case of the CSV's head. */
function withUsualNames(line: string): string {
  if (!/mtr_version/i.test(line)) return line;
  return line.replace(
    /[\w%]+/g,
    (word) => CSV_NAMES.find((name) => name.toLowerCase() === word.toLowerCase()) ?? word,
  );
}

function hopOfTable(lines: readonly string[], refuse: Refuse): Hop | null {
  const heads = lines.filter((line) => !/[{<]/.test(line) && HEAD.test(line));
  const [head] = heads;
  if (head === undefined) return null;
  const separator = /(?:Snt|Avg) ?"? ?([,;])/.exec(head)?.[1] ?? /[ |]+/;
  // The CSV has a column without a name, which white space cannot delimit.
  if (head.includes("Mtr_Version") && typeof separator !== "string")
    refuse("is mtr's CSV without its commas: give the file as mtr wrote it");
  // From the right, because the name of a host may have several words.
  const cells = (line = ""): string[] => {
    const trimmed = line.replace(/(?:[ |,;]|"")+$/, "");
    return (
      typeof separator === "string"
        ? cellsOf(trimmed, separator)
        : trimmed.replaceAll('"', "").split(separator)
    ).reverse();
  };
  const names = cells(head.includes("Mtr_Version") ? head : COLUMNS.exec(head)?.[0]);
  const rows = lines.filter((line) => ROW.test(line));
  const numbers = rows.map((row) => Number.parseInt(cells(row)[names.indexOf("Hop")] ?? row, 10));
  // A hop with several addresses repeats its number.
  const restarts = numbers
    .slice(1)
    .filter((hop, before) => hop === 1 || hop < (numbers[before] ?? 0));
  const reports = Math.max(heads.length, restarts.length + 1);
  if (reports > 1) refuse(severalReports(reports));
  const last = rows.at(-1) ?? "";

  const fields = new Map(names.map((name, index) => [name, cells(last)[index] ?? ""]));
  return {
    fields,
    host: fields.get("Ip") ?? /^(?:\d+\.)?[|`\- ]*(?:AS\S+ )?(\S+)/.exec(last)?.[1],
    target: fields.has("Ip") ? fields.get("Host") : undefined,
    unread: lines.filter((line) => line !== head && !ROW.test(line) && !DECORATION.test(line)),
  };
}

function hopOfMarkup(lines: readonly string[], refuse: Refuse): Hop | null {
  const text = lines.join(" ");
  const hops = text.split(/\{|<HUB/).filter((part) => part.search(FIELD) >= 0);
  const last = hops.at(-1);
  if (last === undefined) return null;
  const countOf = (form: RegExp): number => text.match(form)?.length ?? 0;
  const reports = Math.max(countOf(/"hubs"|<MTR\b/g), countOf(/count(?:" ?:|=) ?"?1\b/gi));
  if (reports > 1) refuse(severalReports(reports));
  if (countOf(/\{|<MTR\b/g) !== countOf(/\}|<\/MTR>/g))
    refuse("is not one whole report of mtr, so its last hop may be missing");
  return {
    fields: new Map([...last.matchAll(FIELD)].map(([, name = "", value = ""]) => [name, value])),
    host: /host(?:" ?:|=) ?"([^"]+)"/i.exec(last)?.[1],
    target: /dst(?:" ?:|=) ?"([^"]+)"/i.exec(text)?.[1],
    unread: lines.filter((line) => !MARKUP.test(line)),
  };
}

/** Finds the unit of a rate in the head or the cell of a CSV, such as `MB/s` or `write_kb_per_sec`. */
import { WRITE_COLUMNS } from "./sysstat.ts";

/** The bytes a second of one unit, or why a stated unit gives none. */
export type Unit = number | { readonly flaw: string };

const UNIT =
  /(?<![a-z\d])(?:(?<prefix>[kmgt])(?:(?:(?<binary>i|[ie]bi)|ilo|ega|iga)[ -]?)?)?(?<size>bytes?|bits?|b)(?: (?:written|writes?))?(?: ?(?:\/|per|p|a) ?(?<count>[1-9]\d*)? ?(?<period>s(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|h(?:ours?)?))?(?![a-z\d])/gi;
const ONLY_UNIT = new RegExp(`^${UNIT.source}$`, "i");
/** Counters since boot, and sums over a period. */
const AMOUNT = /(?:Volume|Disk|EBS)WriteBytes|_total\b|\bwal_bytes\b|bytes\W+sum\b/i;
const MADE_A_RATE = /rate\(|derivative|PERIOD\(/i;
const OTHER_RATE = /[a-z] ?(?:\/|per) ?s(?:ec(?:ond)?)?\b|iops|write.?ops|\btps\b|%/i;
const SCALED = /(?:\bx|×) ?10|thousand|million|\bw?[kmg][ -]b(?:ytes?|its?)?\b/i;
/** Beside a rate of plain bytes, a size or a factor may be its scale: `B/s (KB)` or `B/s / 1024`. */
const OTHER_SCALE =
  /(?<!\d )\b(?:[kmg]i?|kilo|mega|giga)(?:b|bytes?|bits?)\b|(?:[(*/]|\bin) ?(?:10(?:00|24|48)|1e\d)/i;
/** A query of Prometheus without its labels, and the constants that it is scaled by. */
const QUERY =
  /^[\w\s(),]*rate\(\w+_bytes(?:_written)?(?:_total)?\)[\w\s(),]*((?:[*/] ?[1-9][\d.e]*[ )]*)*)$/;
const SECONDS: Readonly<Record<string, number>> = { s: 1, m: 60, h: 3_600 };

/** Undefined if the text names no unit. */
export function unitIn(text: string): Unit | undefined {
  const names = text.toLowerCase().split(/[^\w/]+/);
  const ofSysstat = names.map((name) => WRITE_COLUMNS.get(name)).find(Boolean);
  const words = text.replace(/([a-z]{3})(?<!k)([A-Z])/g, "$1 $2").replace(/[_\s]+/g, " ");
  const units = [...words.matchAll(UNIT)];
  const rates = units.filter(({ groups }) => groups?.["period"] !== undefined);
  const [rate = ofSysstat ?? unitOfQuery(text), other] = new Set(rates.map(bytesPerSecondOf));
  const isPlain = rates.some(({ groups }) => groups?.["prefix"] === undefined);
  if (other !== undefined || SCALED.test(words) || (isPlain && OTHER_SCALE.test(words)))
    return flawed(text, "has no single unit");
  if (rate !== undefined || MADE_A_RATE.test(text)) return rate;
  if (AMOUNT.test(text) || units.some(({ groups }) => groups?.["prefix"] !== undefined))
    return flawed(text, "is an amount and not a rate");
  return OTHER_RATE.test(words) ? flawed(text, "is not a rate of bytes") : undefined;
}

/** For a text that can only be a unit, such as the one after a number. */
export function statedUnit(text: string): Unit {
  return unitIn(text) ?? flawed(text, "is not a rate of bytes");
}

export function isUnit(text: string): boolean {
  return text.length > 1 && ONLY_UNIT.test(text);
}

/** The value of `--load-unit`, such as `kB/s`, `B/5min` or `8KiB/s`. Null for any other text. */
export function readUnit(text: string): number | null {
  const [, count = "1", name = ""] = /^([1-9]\d*)? ?(.*)$/.exec(text.trim()) ?? [];
  const unit = isUnit(name) ? unitIn(name) : WRITE_COLUMNS.get(name.toLowerCase());
  return typeof unit === "number" ? Number(count) * unit : null;
}

function flawed(text: string, why: string): Unit {
  return { flaw: `${JSON.stringify(text.slice(0, 60))}, which ${why}` };
}

function bytesPerSecondOf(rate: RegExpExecArray): Unit {
  const { prefix = "", binary, size = "", count = "1", period = "" } = rate.groups ?? {};
  if (size === "b" && (/^[mg]$/.test(prefix) || /^k?b ?[a-z]/.test(rate[0])))
    return flawed(rate[0], "may mean bits or bytes");
  const power = prefix === "" ? 0 : 1 + "kmgt".indexOf(prefix.toLowerCase());
  const bytes = (binary === undefined ? 1_000 : 1_024) ** power;
  const isBits = size === "b" || /^bit/i.test(size);
  const seconds = Number(count) * (SECONDS[period.charAt(0).toLowerCase()] ?? 1);
  return bytes / (isBits ? 8 : 1) / seconds;
}

function unitOfQuery(text: string): number | undefined {
  const [, scale] = QUERY.exec(text.replace(/\{[^}]*\}|\[[^\]]*\]/g, "")) ?? [];
  if (scale === undefined) return undefined;
  const factors = [...scale.matchAll(/([*/]) ?([\d.e]+)/g)];
  return factors.reduce((unit, [, sign, by]) => unit * Number(by) ** (sign === "/" ? 1 : -1), 1);
}

/**
 * Turns `--flush`, a fixed time or a file of fio output, into a series of fdatasync times for each
 * site. The disks of the test cluster then take these times.
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { quantile } from "simple-statistics";
import { readDurationWithUnit } from "../../../../harness/support/input/duration.ts";
import { MIB, readTextSync } from "../../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import type { Sweep } from "../../../../reports/limits/sweep.ts";
import { badFlag } from "../flags.ts";
import { type Percentiles, parseFio } from "./fio.ts";

/** For each site, the milliseconds that successive flushes take. */
export type FlushTimes = Readonly<Record<"a" | "b", readonly number[]>>;

/** The hosts give up on a disk that takes longer. */
const FLUSH_MAX_MS = 1_000;
/** Enough to reach p99.9, and at three digits each they fit into one control request to a host. */
const SERIES_LENGTH = 500;
/** Coprime with the length and near its golden section, so that slow flushes are spread evenly. */
const STRIDE = 309;
const EXAMPLE = "--flush 2ms, or --flush a=fio-a.txt --flush b=5ms";
const FIO =
  "fio --rw=write --ioengine=sync --fdatasync=1 --directory=<on that disk> --size=22m --bs=2300 --name=flush";

/**
 * @param given each a time or a file, for both sites, or after `a=` or `b=` for one
 * @throws UsageError
 */
export function flushTimesOf(given: readonly string[], cwd: string): FlushTimes {
  const terms = given.flatMap((text) => text.split(/,\s*(?=(?:site-)?[ab]=)/i));
  const sources = new Map<string, string>();
  for (const term of terms) {
    const [, site = "", source = ""] = /^(?:(?:site-)?([ab])=)?(.*)$/is.exec(term.trim()) ?? [];
    if (sources.has(site.toLowerCase()))
      throw badFlag("--flush is given twice for a site: name each with a= or b=", EXAMPLE);
    sources.set(site.toLowerCase(), source);
  }
  if (sources.size > 2) throw badFlag("--flush has three values for two sites", EXAMPLE);
  // A pipe can be read only once.
  const times = new Map([...sources].map(([site, source]) => [site, timesOf(source, cwd)]));
  const atSite = (site: string): readonly number[] => {
    const own = times.get(site) ?? times.get("");
    if (own === undefined) throw badFlag(`--flush has no time for site ${site}`, EXAMPLE);
    return own;
  };
  const second = atSite("b");
  // Site b starts halfway through its series, so that both disks are not slow at the same moments.
  const half = Math.floor(second.length / 2);
  return { a: atSite("a"), b: [...second.slice(half), ...second.slice(0, half)] };
}

export function summaryOf({ a, b }: FlushTimes): NonNullable<Sweep["flushes"]> {
  return [a, b].map((ms) => ({ p50Ms: quantile([...ms], 0.5), p99Ms: quantile([...ms], 0.99) }));
}

function timesOf(source: string, cwd: string): readonly number[] {
  const ms = readDurationWithUnit(source);
  if (ms !== null) {
    if (ms > 0 && ms <= FLUSH_MAX_MS) return [ms];
    throw badFlag(`--flush must be over 0 and at most 1s, got ${JSON.stringify(source)}`, EXAMPLE);
  }
  const path = resolve(cwd, source);
  if (/^[\d.]*$/.test(source) && (source === "" || !existsSync(path)))
    throw badFlag(`--flush needs a unit, got ${JSON.stringify(source)}`, EXAMPLE);
  const percentiles = parseFio(read(path), (why) => {
    throw badFlag(`--flush ${source} ${why}`, `--flush fio.txt\nTo make it, run: ${FIO} > fio.txt`);
  });
  return Array.from({ length: SERIES_LENGTH }, (_, index) => {
    const percent = (100 * (((index * STRIDE) % SERIES_LENGTH) + 0.5)) / SERIES_LENGTH;
    return Number(Number(interpolate(percentiles, percent).toFixed(3)).toPrecision(3));
  });
}

function interpolate(percentiles: Percentiles, wanted: number): number {
  const below = percentiles.findLast(({ percent }) => percent <= wanted);
  const above = percentiles.find(({ percent }) => percent > wanted);
  if (below === undefined || above === undefined) return (below ?? above)?.ms ?? 0;
  const share = (wanted - below.percent) / (above.percent - below.percent);
  return below.ms + share * (above.ms - below.ms);
}

function read(path: string): string {
  try {
    return readTextSync(path, { maxBytes: 32 * MIB });
  } catch (error: unknown) {
    if (!(error instanceof UsageError)) throw error;
    throw badFlag(`--flush takes a time or the output of fio: ${error.message}`, EXAMPLE);
  }
}

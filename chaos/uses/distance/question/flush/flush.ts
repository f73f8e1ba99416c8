/**
 * Turns `--flush`, a fixed time or a file from fio or pg_test_fsync, into a series of fdatasync
 * times for each site. The disks of the test cluster then take these times.
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { quantile } from "simple-statistics";
import { readDurationWithUnit } from "../../../../../harness/support/input/duration.ts";
import { escapeControls } from "../../../../../harness/support/input/escape.ts";
import { MIB, readTextSync } from "../../../../../harness/support/input/text-file.ts";
import { UsageError } from "../../../../../harness/support/usage-error.ts";
import { DEFAULT_POLICY } from "../../../../../node/core/pair/contract/policy.ts";
import { FIO_COMMAND } from "../../../../../reports/limits/flush-range.ts";
import type { Sweep } from "../../../../../reports/limits/sweep.ts";
import { badFlag, SEPARATED, SEPARATOR_RULE } from "../flags.ts";
import { readFio } from "./fio.ts";
import { readPgTestFsync } from "./pg-test-fsync.ts";
import { inMs, type Percentiles, type Reading, type Refuse } from "./reading.ts";

/** For each site, the milliseconds that successive flushes take. */
export type FlushTimes = Readonly<Record<"a" | "b", readonly number[]>>;

/** The flush times, and what their series cannot show. */
export interface Flushes extends FlushTimes {
  /** The slowest flush that each site's file reports. It may be too rare to be in the series. */
  readonly maxMs: Readonly<Record<"a" | "b", number>>;
  /** The site's file gives only a mean, so its slow flushes are unknown. */
  readonly isMean: Readonly<Record<"a" | "b", boolean>>;
  /** A time comes from a disk test's file, which leaves out the software above the disk. */
  readonly isDiskOnly: boolean;
  /** Whole sentences. */
  readonly cautions: string[];
}

interface Disk {
  readonly series: readonly number[];
  readonly maxMs: number;
  readonly isMean: boolean;
  readonly cautions: readonly string[];
}

/** The hosts give up on a disk that takes longer. */
const FLUSH_MAX_MS = 1_000;
/** Enough to reach p99.9, and at three digits each they fit into one control request to a host. */
const SERIES_LENGTH = 500;
/** Coprime with the length and near its golden section, so that slow flushes are spread evenly. */
const STRIDE = 309;
const EXAMPLE = "--flush 2ms, or --flush a=fio-a.txt --flush b=5ms";

/**
 * @param given each a time or a file, for both sites, or after `a=` or `b=` for one
 * @throws UsageError
 */
export function flushTimesOf(given: readonly string[], cwd: string): Flushes {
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
  const disks = new Map([...sources].map(([site, source]) => [site, diskOf(source, cwd)]));
  const atSite = (site: string): Disk => {
    const own = disks.get(site) ?? disks.get("");
    if (own === undefined) throw badFlag(`--flush has no time for site ${site}`, EXAMPLE);
    return own;
  };
  const first = atSite("a");
  const second = atSite("b");
  // Site b starts halfway through its series, so that both disks are not slow at the same moments.
  const half = Math.floor(second.series.length / 2);
  return {
    a: first.series,
    b: [...second.series.slice(half), ...second.series.slice(0, half)],
    maxMs: { a: first.maxMs, b: second.maxMs },
    isMean: { a: first.isMean, b: second.isMean },
    isDiskOnly: [first, second].some(({ series }) => series.length === SERIES_LENGTH),
    cautions: [...new Set([...first.cautions, ...second.cautions])],
  };
}

export function summaryOf({ a, b }: FlushTimes): NonNullable<Sweep["flushes"]> {
  return [a, b].map((ms) => ({ p50Ms: quantile([...ms], 0.5), p99Ms: quantile([...ms], 0.99) }));
}

function diskOf(source: string, cwd: string): Disk {
  // pg_test_fsync prints `456 usecs/op`.
  const ms = readDurationWithUnit(source.replace(/\/op$/, ""));
  if (ms !== null) {
    if (ms > 0 && ms <= FLUSH_MAX_MS)
      return { series: [ms], maxMs: ms, isMean: false, cautions: [] };
    throw badFlag(`--flush must be over 0 and at most 1s, got ${JSON.stringify(source)}`, EXAMPLE);
  }
  const path = resolve(cwd, source);
  if (source === "" || !existsSync(path)) checkMistypedTime(source);
  const { percentiles, maxMs, isMean, ...reading } = readingOf(read(path), (why) => {
    throw badFlag(
      `--flush ${source} ${why}`,
      `--flush fio.txt\nTo make it, run this in a folder on that disk:\n${FIO_COMMAND}`,
    );
  });
  const series = seriesOf(percentiles);
  const cautions = [...reading.cautions];
  if (!isMean && maxMs >= Math.max(...series) + DEFAULT_POLICY.slowDiskMs)
    cautions.push(`has flushes of up to ${inMs(maxMs)}, too rare to reproduce.`);
  return {
    series,
    maxMs,
    isMean,
    cautions: cautions.map((text) => escapeControls(`${source} ${text}`)),
  };
}

/** Keeps a bad time from being reported as a missing file. */
function checkMistypedTime(source: string): void {
  const refuse = (why: string): UsageError =>
    badFlag(`--flush ${why}, got ${JSON.stringify(source)}`, EXAMPLE);
  if (/^[\d.]*$/.test(source)) throw refuse("needs a unit");
  if (!/^\d[\d.,' ]*[a-zµμ/]*$/i.test(source) || /\.[a-z]/i.test(source)) return;
  throw refuse(SEPARATED.test(source) ? SEPARATOR_RULE : "takes a file, or a time in us, ms or s");
}

function readingOf(file: string, refuse: Refuse): Reading {
  const text = stripVTControlCharacters(file)
    .normalize("NFKC")
    .replace(/\p{Cf}/gu, "");
  const [reading, other] = [readFio(text, refuse), readPgTestFsync(text, refuse)].filter(
    (found) => found !== null,
  );
  if (other !== undefined) refuse("holds the output of both fio and pg_test_fsync: keep one");
  if (reading !== undefined) return reading;
  if (/request=\d+ time=|ioping statistics/.test(text))
    refuse("is from ioping, which does not show whether its requests were flushed");
  if (/\bttl=\d|Loss%/i.test(text)) refuse("measures a link, not a disk: give it to --ping");
  return refuse("has no percentiles of fdatasync from fio, and no table of pg_test_fsync");
}

function seriesOf(percentiles: Percentiles): number[] {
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
    throw badFlag(`--flush takes a time or a file: ${error.message}`, EXAMPLE);
  }
}

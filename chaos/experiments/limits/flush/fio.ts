/** Reads the times of fdatasync from the output of fio 3.5 or later, as text or as JSON. */
import { stripVTControlCharacters } from "node:util";
import * as v from "valibot";

/** Percentiles with their times in milliseconds, in rising order. */
export type Percentiles = readonly { readonly percent: number; readonly ms: number }[];

/** Throws a usage error. `why` is printed after the file's name. */
type Refuse = (why: string) => never;

interface Job {
  readonly flushes: Percentiles;
  readonly meanWriteMs: number;
}

const UNIT_MS: Readonly<Record<string, number>> = { nsec: 1e-6, usec: 1e-3, msec: 1, sec: 1_000 };
/** An asynchronous engine only submits the flush, which takes less than any system call. */
const REAL_FLUSH_MIN_MS = 0.0002;
/** A write to the page cache takes microseconds. */
const CACHED_WRITE_MAX_MS = 1;

/** Of several jobs, the one with the slowest p99 counts. */
export function parseFio(output: string, refuse: Refuse): Percentiles {
  const text = stripVTControlCharacters(output).normalize("NFKC");
  const inText = jobsOfText(text);
  const jobs = (inText.length > 0 ? inText : jobsOfJson(text, refuse)).filter(
    ({ flushes }) => flushes.length > 0,
  );
  const timeAt = ({ flushes }: Job, wanted: number): number =>
    flushes.find(({ percent }) => percent === wanted)?.ms ??
    refuse(`lacks the ${wanted}th percentile of fdatasync`);
  const [job] = jobs.sort((left, right) => timeAt(right, 99) - timeAt(left, 99));
  if (job === undefined) refuse("has no percentiles of fdatasync, as text or as JSON");
  const medianMs = timeAt(job, 50);
  const { flushes, meanWriteMs } = job;
  if (timeAt(job, 99) < medianMs || flushes.some(({ ms }, at) => ms < (flushes[at - 1]?.ms ?? 0)))
    refuse("has percentiles of fdatasync that do not rise");
  if (medianMs < REAL_FLUSH_MIN_MS) refuse("did not wait for its flushes: use --ioengine=sync");
  if (meanWriteMs > Math.max(CACHED_WRITE_MAX_MS, 2 * medianMs))
    refuse("spent its time in the writes, not in fdatasync: leave out --sync and --direct");
  return flushes;
}

const SYNC_TABLE =
  /sync\s+percentiles\s*\((\w+)\)\s*:((?:[\s|,.>]|\d+(?:[.,]\d+)?th\s*=\s*\[[^\]]*\])*)/g;
const ENTRY = /(\d+(?:[.,]\d+)?)th\s*=\s*\[\s*(\d+)\s*\]/g;
const WRITE_MEAN = /\bwrite: IOPS[\s\S]*?\bclat \((\w+)\):[^\n]*?avg=\s*([\d.]+)/g;

function jobsOfText(text: string): Job[] {
  const writes = [...text.matchAll(WRITE_MEAN)];
  return [...text.matchAll(SYNC_TABLE)].flatMap(({ 1: unit = "", 2: table = "", index }) => {
    const unitMs = UNIT_MS[unit];
    if (unitMs === undefined) return [];
    const [, writeUnit = "", writeMean = "0"] =
      writes.findLast((write) => write.index < index) ?? [];
    const flushes = [...table.matchAll(ENTRY)].map(([, percent = "", time]) => ({
      percent: Number(percent.replace(",", ".")),
      ms: Number(time) * unitMs,
    }));
    return { flushes, meanWriteMs: Number(writeMean) * (UNIT_MS[writeUnit] ?? 0) };
  });
}

const jobSchema = v.object({
  write: v.optional(v.object({ clat_ns: v.optional(v.object({ mean: v.number() })) })),
  sync: v.optional(
    v.object({ lat_ns: v.object({ percentile: v.optional(v.record(v.string(), v.number())) }) }),
  ),
});
const reportSchema = v.pipe(
  v.string(),
  v.parseJson(),
  // fio writes `client_stats` instead of `jobs` when it runs with `--client`.
  v.object({ jobs: v.optional(v.array(jobSchema)), client_stats: v.optional(v.array(jobSchema)) }),
);

function jobsOfJson(text: string, refuse: Refuse): Job[] {
  if (!text.includes("{")) return [];
  // fio prints its warnings around the JSON.
  const parsed = v.safeParse(
    reportSchema,
    text.slice(text.indexOf("{"), text.lastIndexOf("}") + 1),
  );
  if (!parsed.success) refuse("is not one whole JSON report of fio");
  const { jobs = [], client_stats: remote = [] } = parsed.output;
  return [...jobs, ...remote].map(({ write, sync }) => ({
    meanWriteMs: (write?.clat_ns?.mean ?? 0) / 1e6,
    // A job without flushes lists zeros.
    flushes: Object.entries(sync?.lat_ns.percentile ?? {})
      .map(([percent, ns]) => ({ percent: Number(percent), ms: ns / 1e6 }))
      .filter(({ percent, ms }) => percent > 0 && ms > 0)
      .sort((left, right) => left.percent - right.percent),
  }));
}

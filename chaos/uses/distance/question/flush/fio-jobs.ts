/** Parses the jobs in the output of fio 3.5 or later, as text or as JSON. */
import * as v from "valibot";
import type { Percentiles, Refuse } from "./reading.ts";

/** Users often keep only an excerpt. A number that it lacks is 0, and a text is empty. */
export interface Job {
  readonly name: string;
  readonly errno: number;
  readonly engine: string;
  readonly depth: number;
  readonly writes: number;
  readonly writesPerSecond: number;
  readonly bytesPerSecond: number;
  readonly writesPerFlush: number;
  readonly runtimeMs: number;
  readonly meanWriteMs: number;
  readonly flushes: Percentiles;
  readonly meanFlushMs: number;
  readonly maxFlushMs: number;
  /** It timed `sync_file_range`, which fio reports as a flush. */
  readonly isRangeSync: boolean;
}

export function jobsOf(text: string, refuse: Refuse): readonly Job[] {
  const inJson = jobsOfJson(text, refuse);
  // `--output-format=normal,json` prints each job twice.
  const isRepeat = (job: Job): boolean =>
    inJson.some(({ writes, runtimeMs }) => writes === job.writes && runtimeMs === job.runtimeMs);
  return [...inJson, ...jobsOfText(text).filter((job) => !isRepeat(job))];
}

const UNIT_MS: Readonly<Record<string, number>> = { nsec: 1e-6, usec: 1e-3, msec: 1, sec: 1_000 };
const SCALES: Readonly<Record<string, number>> = { k: 1e3, M: 1e6, G: 1e9 };
const AMOUNT = String.raw` ?(\d+(?:[.,]\d+)?[kMG]?)`;
const HEADING = /(?<!\S)(\S+): \(groupid=\d+, jobs=(\d+)\)(?:: err= ?(\d+))?/;
const DEFINITION = /(?<!\S)(\S+): \(g=\d+\):.{0,200}?ioengine=([\w-]+), iodepth=(\d+)/g;
const SYNC_TABLE = /sync percentiles ?\((\w+)\) ?:(.*?)(?:percentiles|$)/;
const ENTRY = /(\d{1,3}(?:[.,]\d+)?)th ?= ?\[ ?(\d+) ?\]/g;
/** fio counts fsync in the last total, fdatasync as a short read, and a range as a short write. */
const ISSUED = /issued rwts: total=\d+,(\d+),\d+,(\d+) short=(\d+),(\d+)/;
/** The parts of a job's report, in the order in which fio prints them. */
const PARTS = /(?<!\S)(\S+: \(groupid=)|(write: IOPS)|(sync \([num]?sec\))|(sync percentiles)/g;

/** fio shortens large numbers, as in `15.8k`. */
function amountOf(text = "0"): number {
  return Number.parseFloat(text.replace(",", ".")) * (SCALES[text.slice(-1)] ?? 1);
}

function jobsOfText(output: string): Job[] {
  // Mail programs quote and wrap lines.
  const text = output.replace(/^[> \t]+/gm, "").replace(/\s+/g, " ");
  const parts = [...text.matchAll(PARTS)].map((found) => ({
    index: found.index,
    order: found.slice(1).findIndex(Boolean),
  }));
  // An excerpt may lack the headings, so a job begins wherever the order starts again.
  const starts = parts.filter(({ order }, at) => order <= (parts[at - 1]?.order ?? order));
  const definitions = [...text.matchAll(DEFINITION)];
  return starts.map(({ index }, at) => {
    const job = jobOfText(text.slice(index, starts[at + 1]?.index));
    const [, , engine = "", depth] =
      definitions.findLast((found) => found.index < index && found[1] === job.name) ?? [];
    return { ...job, engine, depth: amountOf(depth) };
  });
}

function jobOfText(text: string): Omit<Job, "engine" | "depth"> {
  const [, name = "", workers, errno] = HEADING.exec(text) ?? [];
  const [, unit = "", table = ""] = SYNC_TABLE.exec(text) ?? [];
  const [, writes = 0, fsyncs = 0, datasyncs = 0, ranges = 0] = (ISSUED.exec(text) ?? []).map(
    Number,
  );
  const [written = ""] = /write: IOPS.*/.exec(text) ?? [];
  const writesPerSecond = amountOf(RegExp(`IOPS=${AMOUNT}`).exec(written)?.[1]);
  const sync = timesOf("sync", text);
  const flushCount = fsyncs + datasyncs;
  // Without a count: a worker cannot have flushed more often than its time allows.
  const leastPerFlush =
    workers === undefined ? 0 : (writesPerSecond * sync.meanMs) / 1_000 / Number(workers);
  return {
    name,
    errno: amountOf(errno),
    writes,
    writesPerSecond,
    bytesPerSecond: amountOf(RegExp(String.raw`\(${AMOUNT}B/s\)`).exec(written)?.[1]),
    writesPerFlush: flushCount > 0 ? writes / flushCount : leastPerFlush,
    runtimeMs: amountOf(/\/(\d+)msec\)/.exec(written)?.[1]),
    meanWriteMs: timesOf("slat", written).meanMs + timesOf("clat", written).meanMs,
    flushes: [...table.matchAll(ENTRY)].map(([, percent, time]) => ({
      percent: amountOf(percent),
      ms: Number(time) * (UNIT_MS[unit] ?? 0),
    })),
    meanFlushMs: sync.meanMs,
    maxFlushMs: sync.maxMs,
    isRangeSync: ranges > flushCount,
  };
}

function timesOf(label: string, text: string): Record<"meanMs" | "maxMs", number> {
  const line = RegExp(
    String.raw`${label} \((\w+)\) ?: min=${AMOUNT}, max=${AMOUNT}, avg=${AMOUNT}`,
  );
  const [, unit = "", , max, mean] = line.exec(text) ?? [];
  const unitMs = UNIT_MS[unit] ?? 0;
  return { meanMs: amountOf(mean) * unitMs, maxMs: amountOf(max) * unitMs };
}

const amount = v.optional(v.number(), 0);
const options = v.optional(v.record(v.string(), v.unknown()), {});
const latency = v.optional(
  v.object({
    mean: amount,
    max: amount,
    N: amount,
    percentile: v.optional(v.record(v.string(), v.number()), {}),
  }),
  {},
);
const jobSchema = v.object({
  jobname: v.optional(v.string(), ""),
  error: amount,
  "job options": options,
  write: v.optional(
    v.object({
      total_ios: amount,
      iops: amount,
      bw_bytes: amount,
      runtime: amount,
      slat_ns: latency,
      clat_ns: latency,
    }),
    {},
  ),
  sync: v.optional(v.object({ total_ios: amount, lat_ns: latency }), {}),
});
const jobList = v.optional(v.array(jobSchema), []);
const reportSchema = v.pipe(
  v.string(),
  v.parseJson(),
  // fio writes `client_stats` instead of `jobs` when it runs with `--client`.
  v.object({ "global options": options, jobs: jobList, client_stats: jobList }),
);

function jobsOfJson(text: string, refuse: Refuse): Job[] {
  // fio prints its warnings around the JSON.
  const start = text.search(/\{\s*"/);
  if (start < 0) return [];
  const parsed = v.safeParse(reportSchema, text.slice(start, text.lastIndexOf("}") + 1));
  if (!parsed.success) refuse("is not one whole JSON report of fio");
  const { jobs, client_stats: remote, "global options": shared } = parsed.output;
  return [...jobs, ...remote].map(({ jobname, error, write, sync, "job options": own }) => {
    const {
      ioengine = "psync",
      iodepth = 1,
      fsync = 0,
      fdatasync = 0,
      sync_file_range: range,
    } = { ...shared, ...own };
    const flushCount = sync.lat_ns.N || sync.total_ios;
    return {
      name: jobname,
      errno: error,
      engine: String(ioengine),
      depth: Number(iodepth),
      writes: write.total_ios,
      writesPerSecond: write.iops,
      bytesPerSecond: write.bw_bytes,
      writesPerFlush:
        flushCount > 0 ? write.total_ios / flushCount : Number(fsync) || Number(fdatasync),
      runtimeMs: write.runtime,
      meanWriteMs: (write.slat_ns.mean + write.clat_ns.mean) / 1e6,
      // A job without flushes lists zeros.
      flushes: Object.entries(sync.lat_ns.percentile)
        .map(([percent, ns]) => ({ percent: amountOf(percent), ms: ns / 1e6 }))
        .filter(({ percent, ms }) => percent > 0 && ms > 0)
        .sort((left, right) => left.percent - right.percent),
      meanFlushMs: sync.lat_ns.mean / 1e6,
      maxFlushMs: sync.lat_ns.max / 1e6,
      isRangeSync: range !== undefined,
    };
  });
}

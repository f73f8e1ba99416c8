/**
 * Reads the times of fdatasync from the output of fio. They describe a durable write only if each
 * write had its own flush and fio waited for it, so the job's other figures must confirm that.
 */
import { type Job, jobsOf } from "./fio-jobs.ts";
import { inMs, REAL_FLUSH_MIN_MS, type Reading, type Refuse } from "./reading.ts";

/** A write to the page cache takes microseconds. */
const CACHED_WRITE_MAX_MS = 0.2;
/** Twice the largest `--value-bytes`. */
const SMALL_WRITE_MAX_KIB = 64;
const FLUSHES_FOR_P99 = 100;
const SYNCHRONOUS = /^(?:p?v?sync2?|mmap)$/;

const timeAt = ({ flushes }: Job, wanted: number): number =>
  flushes.find(({ percent }) => percent === wanted)?.ms ?? Number.NaN;

/** Of several jobs, the one with the slowest p99 counts. Null if the text has no job of fio. */
export function readFio(text: string, refuse: Refuse): Reading | null {
  const jobs = jobsOf(text, refuse);
  const first = jobs.find(({ flushes }) => flushes.length > 0) ?? jobs[0];
  if (first === undefined) return null;
  const usable = jobs.filter((job) => flawOf(job) === null);
  const [slowest = first] = usable.toSorted((left, right) => timeAt(right, 99) - timeAt(left, 99));
  const refusal = flawOf(slowest);
  if (refusal !== null) refuse(refusal);
  const nameOf = (job: Job): string =>
    `job ${jobs.indexOf(job) + 1} ${job.name && `(${job.name})`}`.trim();
  const cautions = cautionsOf(slowest);
  if (usable.length > 1)
    cautions.push(`has ${usable.length} jobs. The slowest at p99 counts: ${nameOf(slowest)}.`);
  const [flawed, ...others] = jobs.filter((job) => flawOf(job) !== null);
  if (flawed !== undefined) {
    const count = others.length === 0 ? "a job that was" : `${others.length + 1} jobs that were`;
    cautions.push(`has ${count} left out; ${nameOf(flawed)} ${flawOf(flawed)}.`);
  }
  const maxMs = Math.max(...usable.map((job) => job.maxFlushMs || (job.flushes.at(-1)?.ms ?? 0)));
  return { percentiles: slowest.flushes, maxMs, isMean: false, cautions };
}

/** Why the job's flush times are not those of a durable write, or null. */
function flawOf(job: Job): string | null {
  const { flushes, errno, depth } = job;
  if (errno !== 0) return `ended with error ${errno}`;
  if (flushes.length === 0) return "has no percentiles of fdatasync: use --fdatasync=1";
  const missing = [50, 99].find((percent) => Number.isNaN(timeAt(job, percent)));
  if (missing !== undefined) return `lacks the ${missing}th percentile of fdatasync`;
  const medianMs = timeAt(job, 50);
  if (timeAt(job, 99) < medianMs || flushes.some(({ ms }, at) => ms < (flushes[at - 1]?.ms ?? 0)))
    return "has percentiles of fdatasync that do not rise";
  if (job.isRangeSync) return "timed sync_file_range, which is not durable: use --fdatasync=1";
  const isSynchronous = SYNCHRONOUS.test(job.engine);
  if (!isSynchronous && depth > 1)
    return `queued its flushes at a depth of ${depth}: use --ioengine=sync`;
  const batch = Math.round(job.writesPerFlush);
  if (batch > 1) return `has one flush for ${batch} writes, not for each: use --fdatasync=1`;
  const untimed = isSynchronous ? null : untimedOf(job);
  if (untimed !== null) return `did not time its flushes. ${untimed}: use --ioengine=sync`;
  if (job.meanWriteMs > Math.max(CACHED_WRITE_MAX_MS, 2 * medianMs, job.meanFlushMs))
    return "spent its time in the writes, not in fdatasync: leave out --sync and --direct";
  if (medianMs < REAL_FLUSH_MIN_MS)
    return "has flushes that did not wait for a disk: use --ioengine=sync without --direct, in a folder on that disk";
  return null;
}

/** Describes the gap if most of the job's time was in neither its writes nor its flushes. */
function untimedOf(job: Job): string | null {
  const cycleMs = 1_000 / job.writesPerSecond;
  const timedMs = job.meanWriteMs + (job.meanFlushMs || timeAt(job, 50));
  if (job.writesPerSecond === 0 || timedMs >= cycleMs / 2) return null;
  return `${Number(job.writesPerSecond.toPrecision(3))} IOPS is ${inMs(cycleMs)} a write, but the write and its flush show ${inMs(timedMs)}`;
}

function cautionsOf(job: Job): string[] {
  const { writes, meanWriteMs, bytesPerSecond, writesPerSecond } = job;
  const cautions: string[] = [];
  const untimed = untimedOf(job);
  if (untimed !== null)
    cautions.push(`has time that was left out, as with a rate limit. ${untimed}.`);
  if (meanWriteMs > Math.max(CACHED_WRITE_MAX_MS, timeAt(job, 50) / 4))
    cautions.push(`also spent ${inMs(meanWriteMs)} in each write. Only its flushes count.`);
  const kibibytes = writesPerSecond > 0 ? Math.round(bytesPerSecond / writesPerSecond / 1_024) : 0;
  if (kibibytes > SMALL_WRITE_MAX_KIB)
    cautions.push(`flushed about ${kibibytes} KiB at a time. A small write may be faster.`);
  if (writes > 0 && writes < FLUSHES_FOR_P99)
    cautions.push(`has too few writes for a p99: ${writes}. Run fio for longer.`);
  return cautions;
}

/** The stored description of the load that a sweep was asked about, and its wording. */
import { median } from "simple-statistics";
import * as v from "valibot";
import { PAYLOAD_SHARE } from "../../harness/record/tcp.ts";
import { describeBitRate, describeBytes, describeTime } from "./units.ts";

export const DAY_MS = 86_400_000;

const amount = v.pipe(v.number(), v.finite(), v.minValue(0));

/** Successive samples of the bytes that a load writes. */
const seriesSchema = v.object({
  bytesPerSecond: v.pipe(v.array(amount), v.minLength(1)),
  lengthsMs: v.array(v.pipe(amount, v.gtValue(0))),
  /** From `atMs` after the start, the file's clock ran on from this date and time of day. */
  anchors: v.array(v.object({ atMs: amount, date: v.string(), clockMs: amount })),
});

export const recordingSchema = v.pipe(
  v.object({
    ...seriesSchema.entries,
    /** The device and the file. Absent for a `--rate` in bytes, which is one steady sample. */
    source: v.optional(v.string()),
    /**
     * The time that the file does not cover before each of these samples. Null: an unknown length.
     * `partialMs` of that time are the sample itself, if only some of its devices have a value.
     * Without them, as for a `--rate`, the samples count as repeating.
     */
    gaps: v.optional(
      v.array(
        v.object({ sample: amount, forMs: v.nullable(amount), partialMs: v.optional(amount) }),
      ),
    ),
    /** The samples are from a file, but its `gaps` were not recorded. */
    hasUnknownGaps: v.optional(v.boolean()),
    /** The rate of a first report of iostat, if it is above every sample. */
    leftOutPeak: v.optional(amount),
    /** The name of a column without a unit, which was read as bytes a second. */
    unitless: v.optional(v.string()),
    /** Each sample is a mean that also covers this much time before it. */
    overlapMs: v.optional(amount),
    /** Absent for a `--rate`. */
    ranges: v.optional(
      v.object({
        /** The most that is written in a gap. Null: no bound. */
        gapBytesPerSecond: v.nullable(amount),
        /** The most that each flush writes again. */
        logPageBytes: amount,
        /** If set, shorter samples count as even, and any longer one may hide a burst. */
        evenBelowMs: v.optional(amount),
      }),
    ),
  }),
  v.check(({ bytesPerSecond, lengthsMs }) => bytesPerSecond.length === lengthsMs.length),
);

export const loadSchema = v.object({
  /** Requests a second. Without a rate, `clients` send them without pauses. */
  rate: v.optional(amount),
  clients: amount,
  /** The commits of one request, and the writes that they make durable. */
  commits: amount,
  rows: amount,
  valueBytes: amount,
  isSizeAssumed: v.boolean(),
  /** Only bytes were given, so nothing is known of commits. */
  isBytesOnly: v.boolean(),
  /** The bytes a second of a recording. `inResync` is over its busiest stretch of a resync's length. */
  bytes: v.optional(
    v.object({ mean: amount, peak: amount, peakAt: v.string(), inHour: amount, inResync: amount }),
  ),
});

export type Series = v.InferOutput<typeof seriesSchema>;
export type Recording = v.InferOutput<typeof recordingSchema>;
export type LoadSummary = v.InferOutput<typeof loadSchema>;

export function spanOf({ lengthsMs }: Series): number {
  return lengthsMs.reduce((sum, ms) => sum + ms, 0);
}

/** A time after the start, by the file's own clock if it has one. */
export function describeMoment(atMs: number, { anchors }: Series): string {
  const anchor = anchors.findLast((candidate) => candidate.atMs <= atMs) ?? anchors[0];
  const clockMs = Math.max(0, atMs + (anchor === undefined ? 0 : anchor.clockMs - anchor.atMs));
  const days = Math.floor(clockMs / DAY_MS);
  const time =
    new Date(clockMs % DAY_MS).toISOString().slice(11, 19) + (days > 0 ? ` +${days}d` : "");
  return anchor === undefined ? `${time} from the start` : `${anchor.date} ${time}`.trim();
}

/** Such as "the gap of 1 s after 08:10:00". Of several gaps, it gives the time of the longest. */
export function describeGaps(recording: Recording, which: "each" | "one" = "each"): string {
  const { gaps = [], lengthsMs } = recording;
  const { sample, forMs } = gaps.reduce((longest, gap) =>
    (gap.forMs ?? Infinity) > (longest.forMs ?? Infinity) ? gap : longest,
  );
  const atMs = spanOf({ ...recording, lengthsMs: lengthsMs.slice(0, sample) });
  const length = forMs === null ? "" : `of ${describeTime(forMs)} `;
  const when = `${length}after ${describeMoment(atMs, recording)}`;
  return gaps.length === 1
    ? `the gap ${when}`
    : `${which} of ${gaps.length} gaps (the longest ${when})`;
}

/** @param hasPeak false if the answer gives the peak elsewhere */
export function describeRecording(
  recording: Recording | undefined,
  { bytes }: LoadSummary,
  hasPeak: boolean,
): string {
  if (recording === undefined || bytes === undefined) return "";
  if (recording.source === undefined) return `a steady ${describeBytes(bytes.mean)}/s`;
  const usualMs = median(recording.lengthsMs);
  const samples = `${describeTime(spanOf(recording))} in samples of ${describeTime(usualMs)}`;
  const onLink = (rate: number): string => describeBitRate(rate / PAYLOAD_SHARE);
  const peak = hasPeak ? onLink(bytes.peak) : "its peak";
  return `${recording.source}, ${samples}: ${onLink(bytes.mean)} on average with packet headers, and ${peak} at ${bytes.peakAt}`;
}

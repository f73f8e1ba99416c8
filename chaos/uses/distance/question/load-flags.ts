/** Turns the flags that describe a load into one `AskedLoad`, and refuses those that contradict it. */

import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import type { UsageError } from "../../../../harness/support/usage-error.ts";
import { hasCapability } from "../../../../harness/systems/registry.ts";
import { VALUE_BYTES } from "../../../../harness/workload/builtin/generator.ts";
import { WORKLOADS } from "../../../../harness/workload/registry.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import { describeMoment, type Recording } from "../../../../reports/limits/load.ts";
import { nameOf, type Objective } from "../../../../reports/limits/objective.ts";
import { describeBytes } from "../../../../reports/limits/units.ts";
import { type AskedLoad, RECORD_BYTES } from "../load/load.ts";
import { readUnit } from "../load/recording/rate-unit.ts";
import { type Reading, readRecording } from "../load/recording/recording.ts";
import { OPERATIONS_MAX, parseRequest, REQUEST_EXAMPLE } from "../load/request-shape.ts";
import { busiestOf, HOUR_MS, meanRateOf, rateBesideCopy, steadySeries } from "../load/series.ts";
import type { WorkloadChoice } from "../load/workload.ts";
import { badFlag, RATE_MAX, read, readByteRate, type SweepFlags, WRITE_BYTES } from "./flags.ts";
import { parseObjective } from "./objectives.ts";

/** A longer request is estimated as a batch, unless the question needs it to be repeated. */
const REPEATED_MAX = 100;
const BATCH_EXAMPLE = '--rtt 5ms --request "100000 commits" --objective "request avg < 15m"';
export const LOAD_EXAMPLE =
  '--rtt 30ms --bandwidth 100Mbit --load iostat.txt --objective "rpo < 15m"';

/** What the flags name, once it is loaded. */
export interface Loaded {
  readonly workload?: WorkloadChoice | undefined;
  readonly recording?: Recording | undefined;
}

/**
 * The load's bytes over time: from `--load`, or from a `--rate` in bytes without a write size.
 * @throws UsageError
 */
export async function recordingOf(
  flags: SweepFlags,
  cwd: string,
  signal?: AbortSignal,
): Promise<Partial<Reading>> {
  const { load: file, loadDevice: device, loadInterval, loadUnit, rate = "", valueBytes } = flags;
  const bytesPerSecond = readByteRate(rate);
  if (file === undefined) {
    if ((device ?? loadInterval ?? loadUnit) !== undefined)
      throw badFlag("--load-device, --load-unit and --load-interval need --load", LOAD_EXAMPLE);
    return bytesPerSecond === null || valueBytes !== undefined
      ? {}
      : { recording: steadySeries(bytesPerSecond) };
  }
  if (readByteRate(file) !== null)
    throw badFlag("--load takes a file. A steady load is a --rate", `--rtt 30ms --rate ${file}`);
  if (bytesPerSecond !== null || valueBytes !== undefined)
    throw badFlag(
      `--load gives the bytes: leave out ${valueBytes === undefined ? "--rate" : "--value-bytes"}`,
      LOAD_EXAMPLE,
    );
  const intervalMs = loadInterval === undefined ? undefined : read("loadInterval", loadInterval);
  const unitBytes = loadUnit === undefined ? undefined : readUnit(loadUnit);
  if (unitBytes === null)
    throw badFlag(
      `--load-unit must be a size per time, such as kB/s, Mbit/s, B/5min or 8KiB/s, got ${JSON.stringify(loadUnit)}`,
      "--rtt 30ms --load writes.csv --load-unit KiB/s",
    );
  return readRecording({ file, device, intervalMs, unitBytes }, cwd, signal);
}

/**
 * @param objectives those that the user gave
 * @throws UsageError
 */
export function askedLoadOf(
  flags: SweepFlags,
  objectives: readonly Objective[],
  { workload, recording }: Loaded,
): AskedLoad {
  if (flags.request !== undefined && workload !== undefined)
    throw badFlag("give only one of --request and --workload", REQUEST_EXAMPLE);
  const counts = objectives.flatMap(({ metric }) =>
    metric.kind === "throughput" ? metric.inFlight : [],
  );
  const shape = shapeOf(flags, flags.rate !== undefined || counts.some((count) => count > 1));
  const size = flags.valueBytes === undefined ? undefined : read("valueBytes", flags.valueBytes);
  const rate = rateOf(flags.rate, size && size * shape.rows);
  const bytes = recording && bytesOf(recording, flags);
  const hasOwnValues =
    workload !== undefined && !WORKLOADS.some(({ name }) => name === workload.name);
  const load = {
    ...shape,
    workload,
    isDatabase: hasCapability(flags, "pair") && (flags.guest ?? workload) === undefined,
    rate,
    clients: rate === undefined ? Math.max(1, ...counts) : 1,
    valueBytes: size ?? (bytes && rate ? sizeAt(bytes.peak, rate * shape.rows) : VALUE_BYTES),
    isSizeAssumed: (size ?? bytes) === undefined && !hasOwnValues,
    isBytesOnly: bytes !== undefined && rate === undefined,
    bytes,
  };
  requireSize(load, flags);
  if (bytes !== undefined) requireDiskLoad(load, flags);
  for (const text of flags.objective ?? []) requireOneUnit(text, load);
  return load;
}

function shapeOf(
  flags: SweepFlags,
  isConcurrent: boolean,
): Pick<AskedLoad, "request" | "batch" | "commits" | "rows"> {
  const longest = isConcurrent || flags.samples !== undefined ? OPERATIONS_MAX : REPEATED_MAX;
  const { request, batch } =
    flags.request === undefined ? {} : parseRequest(flags.request, longest);
  if (batch !== undefined && isConcurrent)
    throw badFlag(
      `a batch of over ${OPERATIONS_MAX} operations runs alone: ${flags.rate === undefined ? "ask for its time" : "leave out --rate"}`,
      BATCH_EXAMPLE,
    );
  const commits =
    batch?.writes ?? request?.operations.filter((kind) => kind === "write").length ?? 1;
  return { request, batch, commits, rows: batch?.rows ?? commits * (request?.rowsPerCommit ?? 1) };
}

/** Requests a second. A rate in bytes gives them only with the bytes of a request. */
function rateOf(text: string | undefined, requestBytes: number | undefined): number | undefined {
  if (text === undefined) return undefined;
  const bytesPerSecond = readByteRate(text);
  if (bytesPerSecond === null) return read("rate", text);
  if (requestBytes === undefined) return undefined;
  const rate = Number((bytesPerSecond / requestBytes).toFixed(2));
  if (rate >= 1 && rate <= RATE_MAX) return rate;
  throw badFlag(
    `--rate ${text} is ${rate} requests a second of this size, and must be from 1 to ${RATE_MAX}`,
    "--rate 45MB/s --value-bytes 64KiB",
  );
}

/** The writes of `--rate` share the bytes of the busiest sample. */
function sizeAt(bytesPerSecond: number, writesPerSecond: number): number {
  const size = Math.ceil(bytesPerSecond / writesPerSecond);
  if (size <= WRITE_BYTES.max) return Math.max(WRITE_BYTES.min, size);
  throw badFlag(
    `the busiest sample has ${describeBytes(bytesPerSecond)}/s, which is over 1 MiB for each write: give the --rate of that time`,
    "--rtt 5ms --load iostat.txt --rate 2000",
  );
}

function bytesOf(recording: Recording, flags: SweepFlags): NonNullable<AskedLoad["bytes"]> {
  const peak = busiestOf(recording, 1);
  const mean = meanRateOf(recording);
  const dataBytes = flags.dataSize === undefined ? 0 : read("dataSize", flags.dataSize);
  const linkBytes =
    flags.bandwidth === undefined
      ? Infinity
      : 1_000 * read("bandwidth", flags.bandwidth) * PAYLOAD_SHARE;
  return {
    mean,
    peak: peak.rate,
    peakAt: describeMoment(peak.endsAtMs, recording),
    inHour: busiestOf(recording, HOUR_MS).rate,
    inResync: rateBesideCopy(recording, dataBytes, linkBytes),
  };
}

function requireSize(
  { valueBytes, isDatabase, workload, bytes }: AskedLoad,
  flags: SweepFlags,
): void {
  if (flags.valueBytes !== undefined && traitsOf(workload?.name).replacesProbe)
    throw badFlag("--value-bytes cannot change the body of a request", REQUEST_EXAMPLE);
  if (valueBytes > RECORD_BYTES && !isDatabase && bytes === undefined)
    throw badFlag(
      "--value-bytes must be at most 32KiB for a guest, system or workload. The ordinary database takes 1MiB",
      "--rtt 5ms --value-bytes 1MiB",
    );
}

/** A disk's bytes are what a mirrored disk or a recovery site carries, and nothing else. */
function requireDiskLoad({ isBytesOnly, isDatabase }: AskedLoad, flags: SweepFlags): void {
  const refuse = (why: string): UsageError => badFlag(`a load in bytes ${why}`, LOAD_EXAMPLE);
  if (!hasCapability(flags, "pair")) throw refuse("is for the pair: leave out --system");
  if (flags.ssh !== undefined)
    throw refuse("cannot be run on your sites: give their link with --ping and --bandwidth");
  if (flags.level?.includes("3") === true)
    throw refuse("is a disk's, and Level 3 sends the VM's input instead: use --level 2");
  if (flags.workload !== undefined || !(isDatabase || isBytesOnly))
    throw refuse("and the writes of a guest or workload are two loads: give one");
  if (isBytesOnly && flags.request !== undefined)
    throw refuse("has no requests: add their --rate to --load, or --value-bytes to --rate");
}

/** A throughput counts requests. Another unit must mean the same. */
function requireOneUnit(text: string, { commits, workload }: AskedLoad): void {
  const objective = parseObjective(text);
  if (objective?.metric.kind !== "throughput") return;
  if (objective.metric.isInMegabytes && workload !== undefined)
    throw badFlag(
      `the bytes of a workload's request are not known, so "${text}" must count requests`,
      '--workload bank --objective "throughput > 500/s"',
    );
  if (commits <= 1 || !/commits|writes|iops/i.test(text)) return;
  const { bound, metric } = objective;
  const requests = Number((bound / commits).toFixed(2));
  throw badFlag(
    `"${text}" is ambiguous for a request of ${commits} commits: write ${requests}/s for ${bound} commits a second, or ${bound}/s for as many requests`,
    `--request "${commits} commits" --objective "${nameOf(metric)} > ${requests}/s"`,
  );
}

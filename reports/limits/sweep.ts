/**
 * The schema of `sweep.json`, which `faultline limits` writes. A sweep is a series of points. Each
 * point is the `Measurement` of one distance at one protection level. The file keeps raw samples,
 * so that other objectives can be checked later.
 */

import * as v from "valibot";
import { isSimulated } from "../../harness/record/beds.ts";
import { SWEEP_SCHEMA } from "../../harness/record/schemas.ts";
import { type interruptionSchema, linkHistorySchema } from "./link-schema.ts";
import { loadSchema, recordingSchema } from "./load.ts";

const amount = v.pipe(v.number(), v.finite(), v.minValue(0));
const samples = v.array(amount);
/** The protection level: 2 is a mirrored disk, 3 is lockstep, and 0 is a system without levels. */
const level = v.picklist([0, 2, 3]);

/** The probe of a recovery site (DR). It is the default load: one client whose writes take 2 ms. */
export const DR_WRITES_PER_SECOND = 500;

/** The latency that a failed request of a workload counts as. */
export const FAILED_REQUEST_MS = 60_000;

/** What an outage or stall of this length cost when it was replayed. */
const replaySchema = v.object({
  forMs: amount,
  /** The longest wait of a write. */
  stalledMs: amount,
  unprotectedMs: amount,
  /** The machine was overloaded meanwhile. */
  isDisturbed: v.boolean(),
  /** The cut stopped nothing, so the replay proves nothing. */
  didNotAct: v.optional(v.boolean()),
});

/** A small resync beside the load, and the size to extrapolate it to. */
const resyncSchema = v.object({
  dataBytes: amount,
  copiedBytes: amount,
  /** Null if it did not end. */
  ms: v.nullable(amount),
  /** Bytes a second that the load needs at Level 2, at which every resync runs. Null: not counted. */
  needed: v.nullable(amount),
  /** Bytes a second in the last two thirds of the copy, one figure each. Absent: not counted. */
  lateRates: v.optional(v.tuple([amount, amount])),
});

const timed = v.picklist(["write", "read", "request"]);

/** One client's latencies on two clean links, from which round trips are counted. */
const countSchema = v.object({
  nearRttMs: amount,
  farRttMs: amount,
  nearMs: v.pipe(samples, v.minLength(1)),
  farMs: v.pipe(samples, v.minLength(1)),
});

/** The inputs that the decision needs beside the samples. */
const basisSchema = v.object({
  /**
   * Where the time without distance comes from, unless it is `stated`. `simulated`: the guest runs
   * in the simulator with `processingMs` and the flush times. `calculated`: the same inputs, added
   * up for a built-in guest that cannot run there. `measured`: the user's application or sites.
   */
  source: v.picklist(["simulated", "calculated", "measured"]),
  /** `--base-latency`: the time at the objective's percentile, and the median if it was given. */
  stated: v.optional(v.object({ kind: timed, ms: amount, medianMs: v.optional(amount) })),
  /** The operations of `--request`. */
  operations: v.optional(v.array(v.picklist(["write", "read"]))),
  /** Replaces them for a request that is too long to repeat. Its writes make `rows` durable. */
  batch: v.optional(v.object({ writes: amount, reads: amount, rows: amount, ownMs: amount })),
  valueBytes: v.optional(amount),
  /** The longest round trip that the pair's timeouts allow. */
  rttMaxMs: v.optional(amount),
  processingMs: amount,
  /** Successive flushes, each at the slower site. */
  flushMs: v.pipe(samples, v.minLength(1)),
  /** Set if the flush time is unknown. It then lies between `flushMs` and this. */
  slowFlushMs: v.optional(amount),
  /** A no must then also hold for this flush time. */
  fastFlushMs: v.optional(amount),
  /** A no must hold without `processingMs`. */
  isSoftwareAssumed: v.optional(v.boolean()),
  /** A yes must hold after a failover too. */
  isFailoverJudged: v.boolean(),
  /** The application ran in an emulated VM, so only its round trips count, and none of its times. */
  isEmulated: v.optional(v.boolean()),
  /** Set if only the disk was timed: the most that software is assumed to add to each flush. */
  slowSoftwareMs: v.optional(amount),
  /** A stated time includes the waits for the simulated log, so it varies at least as they do. */
  hasLogWaits: v.optional(v.boolean()),
  /** The slowest flush of `--flush`, and the time after which the hosts drop a disk. */
  disk: v.optional(v.object({ slowestMs: amount, timeoutMs: amount })),
  /** The known parts of the pair's downtime, and the heartbeat interval by which it varies. */
  failover: v.optional(v.object({ timeoutMs: amount, bootMs: amount, heartbeatMs: amount })),
  timeLimitMs: v.optional(amount),
  /** Null: not recorded. */
  load: v.nullable(loadSchema),
});

const assumptionSchema = v.object({
  name: v.string(),
  value: v.string(),
  /** The flag that changes it. */
  flag: v.optional(v.string()),
  isDefault: v.boolean(),
});

/** What clients that never pause get through. */
const throughputSchema = v.object({
  /** Absent: single writes. */
  unit: v.optional(timed),
  clients: amount,
  perSecond: amount,
  /** What each write sent between the sites. 0 if it was not counted. */
  bytesEach: amount,
  /** Nothing in it was random. */
  isExact: v.boolean(),
  /** `perSecond` with both sites in one place. */
  withoutDistance: v.optional(amount),
});

const samplesSchema = v.object({
  level,
  /** The requested round trip. */
  setRttMs: amount,
  /** Median round trips through the mirror link's proxy, before and after the load. */
  rttBeforeMs: amount,
  rttAfterMs: amount,
  /** Evidence that the machine was overloaded. Empty for a usable point. */
  overload: v.array(v.string()),
  /** Latencies in the order of their start, with one in flight unless `openLoop` says otherwise. */
  writesMs: samples,
  readsMs: samples,
  /** Whole requests, with the application's own time `ownMs`. */
  requests: v.optional(v.object({ ms: samples, ownMs: amount, failed: amount })),
  counts: v.optional(v.record(timed, countSchema)),
  /** Latencies of the same load on the same cluster, with both sites in one place. */
  withoutDistance: v.optional(v.record(timed, samples)),
  /** The same with the link's limited bandwidth, which is no cost of its length. */
  withoutDistanceOnLink: v.optional(v.record(timed, samples)),
  /** The same load at this distance, on the link without that limit. */
  withoutLimit: v.optional(v.record(timed, samples)),
  /** The count of a workload's request whose client is at the standby's site. */
  countFromOtherSite: v.optional(countSchema),
  /** One client made fixed operations on a clean link, so distance can only add round trips. */
  isPlain: v.optional(v.boolean()),
  /** The application has stayed at its site, and its database runs at the other. */
  isAfterFailover: v.optional(v.boolean()),
  /** This link was tried as an application's limit. */
  isTriedLimit: v.optional(v.boolean()),
  /** For such a try: the proxy's delay, which no round trip of its link can undercut. */
  proxyDelayMs: v.optional(amount),
  /** Set with `--rate`. It applies to the requests, or without them to the writes and reads. */
  openLoop: v.optional(
    v.object({
      perSecond: amount,
      meanStallMs: amount,
      /** One request in this many was kept as a sample. Absent: all. */
      stride: v.optional(amount),
    }),
  ),
  /** Set if those samples are from several clients that never pause. */
  clients: v.optional(amount),
  /** The most bytes that one connection sent across the distance within a round trip. */
  largestBurst: v.optional(amount),
  /**
   * Packet loss came from proxy stalls or a firewall, not the TCP model. The answer allows for it.
   */
  inexactLoss: v.optional(v.object({ by: v.picklist(["stalls", "firewall"]), percent: amount })),
  /** The share of packets that the TCP model lost, in percent. */
  modelledLoss: v.optional(amount),
  /** The proxy could not delay TCP handshakes, so new connections were too fast. */
  hasFreeHandshakes: v.optional(v.boolean()),
  /** Bytes a second on the wire between the sites. A `link` of null has no limit. */
  bandwidth: v.optional(v.object({ needed: amount, link: v.nullable(amount) })),
  /** The bytes of a recorded load, which the cluster did not write itself. */
  recorded: loadSchema.entries.bytes,
  /** These real processes ran a lighter load than the one that was asked about. */
  isLightened: v.optional(v.boolean()),
  resync: v.optional(resyncSchema),
  replays: v.optional(v.array(replaySchema)),
  /** `--time-limit` ended the sampling, or left out a part of the point. */
  isOutOfTime: v.optional(v.boolean()),
  /** Set if the requests fell ever further behind `--rate`: those that were served. */
  reachedPerSecond: v.optional(amount),
  isSaturatedWithoutDistance: v.optional(v.boolean()),
  /** For each number of clients in an objective. */
  throughputs: v.optional(v.array(throughputSchema)),
  writesPerSecondAt32: v.nullable(amount),
  downtimeMs: v.nullable(amount),
  resyncMs: v.nullable(amount),
  falseFailovers: amount,
  /** A host took its disk out of service in one of those. */
  isDiskDropped: v.optional(v.boolean()),
  lostWrites: v.nullable(amount),
  divergentBlocks: v.nullable(amount),
  /** The most blocks in which the copies differed during the site loss. */
  peakBlocks: v.optional(amount),
  /** Only on the DR curve. */
  dr: v.optional(v.object({ lagP95Ms: v.nullable(amount), rpoMs: v.nullable(amount) })),
  /** Why the pair did not complete the experiment. Later figures are then null. */
  incomplete: v.nullable(v.string()),
  /** `incomplete` is about a check without a verdict, which says nothing against the system. */
  isUnchecked: v.optional(v.boolean()),
  /** Warnings of the times in which a link between the user's own sites carried nothing. */
  outages: v.optional(v.array(v.string())),
  /** Safety checks that failed. */
  violations: v.array(v.string()),
});

const measurementSchema = v.object({
  ...samplesSchema.entries,
  /** The same point in the simulator, for a `simulated` basis on real processes. */
  model: v.optional(samplesSchema),
});

/** One kind of request of an application, with its database at one site. */
const seriesSchema = v.object({
  request: v.picklist(["write", "read"]),
  isAfterFailover: v.boolean(),
  measurements: v.array(measurementSchema),
  stretchMeasurements: v.array(measurementSchema),
});

export const sweepSchema = v.object({
  schema: v.literal(SWEEP_SCHEMA),
  commit: v.string(),
  environment: v.record(v.string(), v.unknown()),
  /** Null: not recorded. */
  startedAt: v.nullable(v.string()),
  /**
   * What the pair's VM runs. A native guest, an ordinary program such as PostgreSQL, has no Level 3
   * and no recovery site.
   */
  guest: v.optional(
    v.object({ name: v.string(), isNative: v.boolean(), isEmulated: v.optional(v.boolean()) }),
  ),
  /** The guest served as the log of an ordinary database, which the figures describe. */
  isDatabase: v.optional(v.boolean()),
  /** `--with-dr` would be accepted. */
  canDr: v.optional(v.boolean()),
  /** What the file of `--ping` says. */
  understood: v.optional(v.string()),
  /** Absent for the pair. */
  system: v.optional(v.string()),
  bed: v.string(),
  proxy: v.string(),
  seed: amount,
  routeFactor: v.pipe(amount, v.minValue(1)),
  /** Distances are shown in this unit. */
  unit: v.picklist(["miles", "km"]),
  /** Link and timeout flags that were given, for display. */
  conditions: v.array(v.string()),
  /** Empty if a load in bytes only has to fit the link. */
  objectives: v.array(v.string()),
  /** Empty if the question is only about a recovery site. */
  levels: v.array(level),
  /** The planned round trips. A search adds others, and an interruption leaves some out. */
  rttsMs: samples,
  /** How the distance was given. Null: not recorded. */
  given: v.nullable(v.picklist(["distance", "rtt", "link"])),
  /** What a request is: the text of `--request`, or the workload. */
  request: v.optional(v.string()),
  /** The requests go to an address that need not belong to the cluster. */
  isExternal: v.optional(v.boolean()),
  bootMs: v.optional(amount),
  /** Jitter or loss was applied. */
  isImpaired: v.optional(v.boolean()),
  /** Warnings that follow from the settings. */
  cautions: v.optional(v.array(v.string())),
  /** The sweep ended before its search did. */
  isCutShort: v.optional(v.boolean()),
  /** `--time-limit` left out points. */
  isOutOfTime: v.optional(v.boolean()),
  /** Absent: the sweep has only what its bed measured. */
  basis: v.optional(basisSchema),
  assumptions: v.array(assumptionSchema),
  /** The flush times of site a and site b, if `--flush` gave them. */
  flushes: v.optional(v.array(v.object({ p50Ms: amount, p99Ms: amount }))),
  dataBytes: v.optional(amount),
  link: v.optional(linkHistorySchema),
  recording: v.optional(recordingSchema),
  /** The link at its worst, for a recovery site. `lateMs` adds to the round trip. Null: no limit. */
  wan: v.optional(
    v.object({ bytesPerSecond: v.nullable(amount), lossPercent: amount, lateMs: amount }),
  ),
  /** Bytes a second that a named guest or workload sent to a recovery site, on a link without a limit. */
  shipped: v.optional(amount),
  /** What was measured of the user's own sites, and the command that simulates them. */
  sites: v.optional(
    v.object({
      facts: v.array(v.object({ name: v.string(), value: v.string() })),
      simulate: v.string(),
    }),
  ),
  measurements: v.array(measurementSchema),
  /** Each level on the link as it was in its worst stretch. */
  stretchMeasurements: v.optional(v.array(measurementSchema)),
  /**
   * The simulator's points with other disks: at `slowFlushMs`, and at any other time that was
   * tried. Present if the answer must hold for that range of flush times.
   */
  flushRuns: v.optional(
    v.array(
      v.object({
        flushMs: amount,
        measurements: v.array(measurementSchema),
        stretchMeasurements: v.optional(v.array(measurementSchema)),
      }),
    ),
  ),
  /**
   * Set for the whole stack of a protected service. `measurements` then has the writes beside the
   * database and the checks of the failover, and `series` has all other requests.
   */
  application: v.optional(v.object({ site: v.string(), series: v.array(seriesSchema) })),
  /** The DR curve. Its round trips are those to the recovery site. */
  drMeasurements: v.optional(v.array(measurementSchema)),
});

export type Measurement = v.InferOutput<typeof measurementSchema>;
export type RequestSeries = v.InferOutput<typeof seriesSchema>;
export type Basis = v.InferOutput<typeof basisSchema>;
export type Count = v.InferOutput<typeof countSchema>;
export type Throughput = v.InferOutput<typeof throughputSchema>;
export type Replay = v.InferOutput<typeof replaySchema>;
export type Interruption = v.InferOutput<typeof interruptionSchema>;
export type LinkHistory = v.InferOutput<typeof linkHistorySchema>;
export type Assumption = v.InferOutput<typeof assumptionSchema>;
export type Sweep = v.InferOutput<typeof sweepSchema>;

/** Every point of the mirror, under whichever link and disks. */
export function allMeasurementsOf(sweep: Sweep): readonly Measurement[] {
  return [sweep, ...(sweep.flushRuns ?? []), ...(sweep.application?.series ?? [])].flatMap(
    (run) => [...run.measurements, ...(run.stretchMeasurements ?? [])],
  );
}

/** The name of a curve in the reports: the system's name, or the pair's protection level. */
export function subjectOf(protection: number, { system }: Sweep): string {
  return system ?? `Level ${protection}`;
}

/** The round trip of a sweep that asks about one distance. Null for a range or a list. */
export function askedRtt({ rttsMs: [only, other] }: Sweep): number | null {
  return other === undefined ? (only ?? null) : null;
}

/** Whether a search has added distances to a range. Its question is then the limit alone. */
export function asksForLimit(sweep: Sweep): boolean {
  const isAdded = ({ setRttMs, isTriedLimit }: Measurement): boolean =>
    isTriedLimit !== true && !sweep.rttsMs.includes(setRttMs);
  return askedRtt(sweep) === null && allMeasurementsOf(sweep).some(isAdded);
}

/** By how much site a's median flush is the slower one. */
export function flushGapMs({ flushes: [a, b] = [] }: Sweep): number {
  return a === undefined || b === undefined ? 0 : Math.max(0, a.p50Ms - b.p50Ms);
}

export function nearestTo<Placed extends Pick<Measurement, "setRttMs">>(
  rttMs: number,
  points: readonly Placed[],
): Placed | undefined {
  const gapOf = ({ setRttMs }: Placed): number => Math.abs(setRttMs - rttMs);
  return points.toSorted((left, right) => gapOf(left) - gapOf(right))[0];
}

/** Where the figures of the bed itself come from, such as a downtime. */
export function bedSourceOf({ bed, guest }: Sweep): "simulated" | "emulated" | "measured" {
  if (guest?.isEmulated === true) return "emulated";
  return isSimulated(bed) ? "simulated" : "measured";
}

/** Where the waits, bytes and rates of an estimate come from. */
export function sampleSourceOf(sweep: Sweep): ReturnType<typeof bedSourceOf> {
  return sweep.basis?.source === "simulated" ? "simulated" : bedSourceOf(sweep);
}

/** False if other work on the machine disturbed the measurement. */
export function isUsable({ overload }: Measurement): boolean {
  return overload.length === 0;
}

/** Whether a recovery site's own probe stands for the load, because no other was described. */
export function isProbeLoad({ basis, request }: Sweep): boolean {
  const load = basis?.load ?? null;
  return (
    load === null ||
    (load.isSizeAssumed && load.clients === 1 && (load.rate ?? request) === undefined)
  );
}

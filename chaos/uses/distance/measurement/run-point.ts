/**
 * Starts a cluster and measures one point of a sweep (one distance at one protection level) before
 * its deadline. The point's folder has the same layout as that of any other run.
 */

import { join } from "node:path";
import { preferringEmbedded } from "../../../../harness/bed/proxy/find-proxy.ts";
import { needsEmbedded } from "../../../../harness/bed/proxy/toxics.ts";
import { ACCELERATOR } from "../../../../harness/guests/image/accelerator.ts";
import { guestOf, isCheckpointed } from "../../../../harness/guests/registry.ts";
import { makeFolder } from "../../../../harness/record/make-folder.ts";
import { commitOf, factsOfMachine } from "../../../../harness/record/origin.ts";
import { openHistory } from "../../../../harness/record/writer.ts";
import { type ClusterSpec, has, type SiteName } from "../../../../harness/rig/rig.ts";
import { packageRoot } from "../../../../harness/support/package-paths.ts";
import { hostedGuestOf, systemOf } from "../../../../harness/systems/registry.ts";
import {
  DR_WRITES_PER_SECOND,
  type Measurement,
  type RequestSeries,
} from "../../../../reports/limits/sweep.ts";
import type { BedName } from "../../../plan/choices.ts";
import type { Plan } from "../../../plan/plan.ts";
import { withOpenRate } from "../../../plan/rate.ts";
import { defaultChecks } from "../../../plan/system.ts";
import { withoutBurst } from "../../../plan/workloads.ts";
import { recordIn } from "../../../run/run-record.ts";
import { ScriptedSession } from "../../../run/scripted-session.ts";
import { loadOf, planOf, workloadOfSuite } from "../../../run/suite/options.ts";
import { offeredBy } from "../load/workload.ts";
import { hardwareWithin } from "../question/default-hardware.ts";
import type { Method } from "../question/method.ts";
import { Load, type LoadOptions } from "./clients.ts";
import { writeDisks } from "./failed-point.ts";
import { emptyPoint, measurePoint } from "./measure-point.ts";
import { measurePlacements, type PlacementsJob } from "./placements.ts";
import { markUnchecked } from "./point-checks.ts";
import { type Context, startTestbed } from "./testbed.ts";
import { clientCountsOf } from "./throughput.ts";

export interface PointJob extends Method {
  readonly bed: BedName;
  readonly spec: ClusterSpec;
  /** The command that measures this point again. */
  readonly replay: string;
  /** Measures a whole application instead. */
  readonly placements?: PlacementsJob;
}

export interface PointResult {
  readonly measurement: Measurement;
  readonly proxy: string;
  /** The requests of a whole application. `measurement` then has only the checks of its failover. */
  readonly series?: readonly RequestSeries[];
}

/** The timed writes and their read-back. `history.ndjson` holds the probe's operations. */
const LATENCY_HISTORY = "latency-history.ndjson";

/** The probe's period is the resolution of the downtime. */
const SITE_LOSS = { probePeriodMs: 5, warmUpMs: 300, calmMs: 300 } as const;
/** A fast probe would use up a limited bandwidth, and starve the resync. */
const SITE_LOSS_ON_THIN_LINK = { ...SITE_LOSS, probePeriodMs: 20 } as const;
/** No downtime is measured, and a fast probe would overload a distant application. */
const NO_SITE_LOSS = { ...SITE_LOSS, probePeriodMs: 250 } as const;
/**
 * For a point with a disaster recovery site. The backlog of the throughput phase drains in the
 * warm-up. The replication lag is sampled in the baseline phase (`calmMs`).
 */
const DISASTER = { probePeriodMs: 1_000 / DR_WRITES_PER_SECOND, warmUpMs: 1_000, calmMs: 2_000 };

/** Beyond this round trip, a burst of probes outlasts the noise that a steady service may have. */
const LONG_LINK_MS = 100;

/** What follows the latency phases takes at most this long on an idle machine, without start-ups. */
const CLOSING_MS = { real: 20_000, simulated: 3_000 } as const;

/**
 * @param onAnswer gets an application's result at the asked distance, before its limit is tried
 * @throws HarnessError LEFTOVERS
 */
export async function runPoint(
  job: PointJob,
  runDir: string,
  context: Context,
  onAnswer?: (result: PointResult) => void,
): Promise<PointResult> {
  makeFolder(runDir);
  const { placements } = job;
  const plan = placements ? planOfApplication(job) : planOfPoint(job.bed, job.spec, job);
  const needsOwnProxy = job.isCounted === true || needsEmbedded(job.impairment ?? {});
  const withProxy =
    needsOwnProxy && job.bed !== "compose" ? preferringEmbedded(context.env) : context.env;
  // The sweep has chosen its method before any host could prove KVM.
  const env = isCheckpointed(job.spec) ? { ...withProxy, [ACCELERATOR]: "emulator" } : withProxy;
  const began = Date.now();
  const { endsAt } = job;
  const timeUp =
    endsAt === undefined ? null : AbortSignal.timeout(Math.max(0, Math.ceil(endsAt - began)));
  const signal = timeUp === null ? context.signal : AbortSignal.any([context.signal, timeUp]);
  // The database spends the processing time itself, outside its log.
  const processingMs = job.isDatabase === true ? 0 : undefined;
  const started = await startTestbed(plan, { ...context, signal, env, runDir }, processingMs);
  const samplingEndsAt =
    endsAt && endsAt - closingMs(endsAt - began, Date.now() - began, started.isRealTime);
  let session: ScriptedSession;
  try {
    const record = recordIn(runDir, { plan, startedAt: new Date(), environment: factsOfMachine() });
    const origin = { commit: commitOf(packageRoot()), replay: job.replay };
    session = new ScriptedSession(started.rig, { plan, record, signal, ...origin });
    session.skipsCommands = true;
  } catch (error: unknown) {
    await started.rig.teardown();
    throw error;
  }
  const bed = { ...started, rig: session.rig };
  const load = new Load(bed, loadOptionsOf(job));
  const onStep = bed.isRealTime ? (context.onStep ?? context.onProgress) : undefined;
  const experiment = { ...job, session, bed, load, onStep, samplingEndsAt };
  const measurement = emptyPoint(experiment);
  try {
    const { rig, isRealTime } = started;
    if (placements !== undefined) {
      const result = { measurement, series: [], proxy: rig.proxy };
      await measurePlacements(experiment, placements, result, () => onAnswer?.(result));
      return result;
    }
    await measurePoint(experiment, measurement);
    if (measurement.violations.length > 0 && !isRealTime && has(rig, "disks"))
      writeDisks(rig.disks(), join(runDir, "disks"));
    return { measurement, proxy: rig.proxy };
  } catch (error: unknown) {
    await session.abandon(error);
    if (timeUp?.aborted !== true || context.signal.aborted) throw error;
    measurement.isOutOfTime = true;
    markUnchecked(measurement, "the time limit came before the data was checked");
    return { measurement, proxy: started.rig.proxy };
  } finally {
    const writer = openHistory(join(runDir, LATENCY_HISTORY));
    for (const line of load.history) writer.write(line);
    writer.close();
  }
}

export function loadOptionsOf(job: Method & Pick<PointJob, "spec">): LoadOptions {
  const { spec, valueBytes, isDatabase, basis, request, objectives } = job;
  const guest = hostedGuestOf(spec);
  const { processingMs } = hardwareWithin(basis, request?.ownMs);
  return {
    valueBytes,
    isCompacted: guest === guestOf({}),
    ...(guest?.kind !== "wasm" && { writers: Math.max(0, ...clientCountsOf(objectives)) }),
    ...(isDatabase === true && {
      database: { isLockstep: spec.level === 3, processingMs, hasJournal: job.rate !== undefined },
    }),
  };
}

/** The time to keep for the site loss and the checks, which start the guest twice more. */
function closingMs(allowedMs: number, startMs: number, isRealTime: boolean): number {
  const usualMs = isRealTime ? CLOSING_MS.real : CLOSING_MS.simulated;
  return Math.min(allowedMs / 2, usualMs + 2 * startMs);
}

/** The run's plan, with the probe as its workload. It has no faults: those are injected later. */
export function planOfPoint(
  bed: BedName,
  topology: ClusterSpec,
  method: Partial<Method> = {},
): Plan {
  const { seed, level, system, dr } = topology;
  const { impairment, workload } = method;
  const plan = planOf({ name: "limits", seed, level });
  const siteLoss = (impairment?.rateKBps ?? 0) > 0 ? SITE_LOSS_ON_THIN_LINK : SITE_LOSS;
  const withoutDr = systemOf(topology).servers?.hasTakeover === false ? NO_SITE_LOSS : siteLoss;
  const { probePeriodMs, ...times } = dr === undefined ? withoutDr : DISASTER;
  // Without a client that writes, the URL is the probe.
  const url = offeredBy(topology).includes("write") ? undefined : workload;
  const { name, spec } = loadOf(url?.name ?? "probe", { bed, seed, system });
  const sites = probedSites(topology);
  return {
    ...plan,
    bed,
    topology,
    workload: {
      name,
      spec: { ...withoutBurst(spec), ...times, ...(url && { options: url.options }), sites },
      probePeriodMs: Math.max(probePeriodMs, shortestPeriodMs(topology)),
      afterServiceMs: 300,
    },
    checks: defaultChecks(systemOf(topology)),
  };
}

/** The application's requests are the load of its failover, as in `faultline run`. */
function planOfApplication({ bed, spec: topology, workload }: PointJob): Plan {
  const plan = planOfPoint(bed, topology);
  const { name = "", options } = workload ?? {};
  return withOpenRate({
    ...plan,
    workload: workloadOfSuite(plan, { workload: name, load: { options } }),
  });
}

/**
 * The probe's shortest period. A server's client needs a connection for each write in flight, and a
 * write takes up to three round trips. Ten writes a round trip stay within its connection pool. A
 * WebAssembly guest pipelines any number. But the far site's writes cross in bursts if there are
 * over eight a round trip, and on a long link those would look like a queue.
 */
function shortestPeriodMs(spec: ClusterSpec): number {
  const isPipelined = hostedGuestOf(spec)?.kind === "wasm";
  const rttMs = 2 * spec.linkDelayMs;
  const { kind, probePeriodMs = 0 } = guestOf(spec);
  // An emulated VM serves few requests.
  if (kind === "image") return Math.max(probePeriodMs, Math.ceil(rttMs / 10));
  if (!isPipelined) return Math.ceil(rttMs / 10);
  return rttMs > LONG_LINK_MS ? Math.ceil(rttMs / 6) : 0;
}

/**
 * Downtime is that of the surviving site's clients. Only a VM needs a probe at the lost site too.
 */
function probedSites(spec: ClusterSpec): SiteName[] {
  const system = systemOf(spec);
  if (
    spec.switches !== "two" ||
    system.servers?.hasDirectClients === true ||
    system.servers?.hasTakeover === false
  )
    return ["a"];
  return system.topology(spec).clientLinks === undefined ? ["a", "b"] : ["b"];
}

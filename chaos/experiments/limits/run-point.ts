/** Starts a cluster and measures one point on it. The point's folder is a run record. */
import { join } from "node:path";
import { median } from "simple-statistics";
import { preferringEmbedded } from "../../../harness/bed/proxy/find-proxy.ts";
import { isEmbeddedProxy, needsEmbedded } from "../../../harness/bed/proxy/toxics.ts";
import { checkConsistentPrefix } from "../../../harness/check/dr/consistent-prefix.ts";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { operationsOf } from "../../../harness/check/operations.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { makeFolder } from "../../../harness/record/make-folder.ts";
import { commitOf, factsOfMachine } from "../../../harness/record/origin.ts";
import type {
  CheckResult,
  HistoryLine,
  Micros,
  VerdictDocument,
} from "../../../harness/record/types.ts";
import { openHistory } from "../../../harness/record/writer.ts";
import { type ClusterSpec, has, type SiteName } from "../../../harness/rig/rig.ts";
import { isBetweenSites } from "../../../harness/rig/sites.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { hasCapability, systemOf } from "../../../harness/systems/registry.ts";
import { bootMsOf, guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import {
  DR_WRITES_PER_SECOND,
  type Measurement,
  UNCHECKED,
} from "../../../reports/limits/sweep.ts";
import type { BedName } from "../../plan/choices.ts";
import type { Plan } from "../../plan/plan.ts";
import { defaultChecks } from "../../plan/system.ts";
import { recordIn } from "../../run/run-record.ts";
import { ScriptedSession } from "../../run/scripted-session.ts";
import type { RunSession } from "../../run/session.ts";
import { loadOf, planOf } from "../../run/suite/options.ts";
import type { Experiment, Method } from "./experiment.ts";
import { writeDisks } from "./failed-point.ts";
import { measureOperations, measureRequests, prepareRequests } from "./latency.ts";
import { Incomplete, Load } from "./load.ts";
import { MachineWatch } from "./overload.ts";
import { loseActiveSite, losePrimarySite, untilRedundant } from "./site-loss.ts";
import { type Context, startTestbed } from "./testbed.ts";
import { offeredBy } from "./workload-requests.ts";

export interface PointJob extends Method {
  readonly bed: BedName;
  readonly spec: ClusterSpec;
  /** The command that measures this point again. */
  readonly replay: string;
}

export interface PointResult {
  readonly measurement: Measurement;
  readonly proxy: string;
}

/** The timed writes and their read-back. `history.ndjson` holds the probe's operations. */
const LATENCY_HISTORY = "latency-history.ndjson";

/** The probe's period is the resolution of the downtime. */
const SITE_LOSS = { probePeriodMs: 5, warmUpMs: 300, calmMs: 300 } as const;
/** A fast probe would use up a limited bandwidth, and starve the resync. */
const SITE_LOSS_ON_THIN_LINK = { ...SITE_LOSS, probePeriodMs: 20 } as const;
/** No downtime is measured, and a fast probe would overload a distant application. */
const NO_SITE_LOSS = { ...SITE_LOSS, probePeriodMs: 250 } as const;
/** The backlog of the throughput phase drains in the warm-up. The baseline samples the lag. */
const DISASTER = { probePeriodMs: 1_000 / DR_WRITES_PER_SECOND, warmUpMs: 1_000, calmMs: 2_000 };

/** @throws HarnessError LEFTOVERS */
export async function runPoint(
  job: PointJob,
  runDir: string,
  context: Context,
): Promise<PointResult> {
  makeFolder(runDir);
  const plan = planOfPoint(job.bed, job.spec, job);
  const isModelled = job.bed !== "compose" && needsEmbedded(job.impairment ?? {});
  const env = isModelled ? preferringEmbedded(context.env) : context.env;
  const started = await startTestbed(plan, { ...context, env, runDir });
  let session: ScriptedSession;
  try {
    const record = recordIn(runDir, { plan, startedAt: new Date(), environment: factsOfMachine() });
    const origin = { commit: commitOf(packageRoot()), replay: job.replay };
    session = new ScriptedSession(started.rig, { plan, record, signal: context.signal, ...origin });
  } catch (error: unknown) {
    await started.rig.teardown();
    throw error;
  }
  const bed = { ...started, rig: session.rig };
  const load = new Load(bed);
  const onStep = bed.isRealTime ? (context.onStep ?? context.onProgress) : undefined;
  try {
    const measurement = await measurePoint({ ...job, session, bed, load, onStep });
    const { rig, isRealTime } = started;
    if (measurement.violations.length > 0 && !isRealTime && has(rig, "disks"))
      writeDisks(rig.disks(), join(runDir, "disks"));
    return { measurement, proxy: rig.proxy };
  } catch (error: unknown) {
    await session.abandon(error);
    throw error;
  } finally {
    const writer = openHistory(join(runDir, LATENCY_HISTORY));
    for (const line of load.history) writer.write(line);
    writer.close();
  }
}

/** The plan before its steps: the probe writes at every site. */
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
      spec: { ...spec, ...times, ...(url && { options: url.options }), sites },
      probePeriodMs: Math.max(probePeriodMs, shortestPeriodMs(topology)),
      afterServiceMs: 300,
    },
    checks: defaultChecks(systemOf(topology)),
  };
}

/**
 * A server's client needs a connection for each write in flight, and a write takes up to three
 * round trips. Ten writes a round trip stay within its pool. A WebAssembly guest pipelines any
 * number.
 */
function shortestPeriodMs(spec: ClusterSpec): number {
  const isPipelined = hasCapability(spec, "vm") && guestOf(spec).wasm !== undefined;
  return isPipelined ? 0 : Math.ceil((2 * spec.linkDelayMs) / 10);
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

const ROUND_TRIPS = 15;
const IDLE_US = 200_000;
/** Real hosts need thousands of requests until their hot code is optimised. */
const WARM_UP_MS = 1_200;
const THROUGHPUT = { inFlight: 32, rounds: 20, lossyRounds: 100, minMs: 1_000 } as const;

/**
 * The experiment at one distance and level (docs/internals/limits-method.md).
 * Ends the session.
 */
export async function measurePoint(experiment: Experiment): Promise<Measurement> {
  const { session, load } = experiment;
  const spec = session.plan.topology;
  const point: Measurement = {
    level: hasCapability(spec, "vm") ? spec.level : 0,
    setRttMs: spec.dr ?? 2 * spec.linkDelayMs,
    rttBeforeMs: 0,
    rttAfterMs: 0,
    writesMs: [],
    readsMs: [],
    writesPerSecondAt32: null,
    downtimeMs: null,
    resyncMs: null,
    falseFailovers: 0,
    lostWrites: null,
    divergentBlocks: null,
    overload: [],
    violations: [],
    incomplete: null,
    ...flawsOf(experiment),
  };
  try {
    await measureSteadyState(experiment, point);
    const isSiteLost =
      experiment.isLatencyOnly !== true && systemOf(spec).servers?.hasTakeover !== false;
    experiment.onStep?.(
      isSiteLost ? "losing the active site, then checking the data" : "checking the data",
    );
    await impaired(experiment, async () => {
      if (spec.dr !== undefined) await losePrimarySite(session);
      else if (isSiteLost) point.resyncMs = await loseActiveSite(session);
      else await session.startLoad();
    });
    if (canWrite(experiment)) {
      await load.readBack(spec.dr === undefined && isSiteLost ? "b" : "a");
      checkTimedWrites(point, load.history, session);
    }
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    point.incomplete = error.message;
  }
  addFigures(point, await session.judge(spec.dr === undefined ? "redundant" : "served"), session);
  return point;
}

/** Where this bed's links are known to differ from real ones. */
function flawsOf(experiment: Experiment): Partial<Measurement> {
  const { bed, impairment } = experiment;
  const { lossPercent: percent = 0, hasHandshake = false } = impairment ?? {};
  const isModelled = !bed.isRealTime || isEmbeddedProxy(bed.rig.proxy);
  const by = bed.rig.bed === "containers" ? "firewall" : "stalls";
  const isInexact = by === "firewall" || !isModelled;
  return {
    ...(percent > 0 && (isInexact ? { inexactLoss: { by, percent } } : { modelledLoss: percent })),
    ...(hasHandshake && !isModelled && { hasFreeHandshakes: true }),
  };
}

async function measureSteadyState(experiment: Experiment, point: Measurement): Promise<void> {
  const { bed, session } = experiment;
  const { rig } = bed;
  const machine = new MachineWatch();
  // Without the impairment: the x axis is the distance, and its drift is the machine's doing.
  const roundTrip = async (): Promise<number> => {
    const rttMs = median([...(await bed.roundTrips(ROUND_TRIPS))]);
    await machine.whileIdle(() => rig.until(rig.now() + IDLE_US));
    return Number(rttMs.toFixed(3));
  };
  const startedAt = rig.now();
  let before: number | undefined;
  try {
    await untilRedundant(session, "its start");
    if (canWrite(experiment)) await warmUp(experiment);
    const requests = await prepareRequests(experiment);
    // The start-up, during which the links were first calibrated, is the busiest time.
    await rig.real?.calibrate();
    before = await roundTrip();
    point.rttBeforeMs = before;
    point.rttAfterMs = before;
    await impaired(experiment, async () => {
      await machine.whileMeasuring(async () => {
        const watched = { ...experiment, pause: () => (bed.isRealTime ? machine.pause() : null) };
        if (canWrite(experiment)) await measureOperations(watched, point);
        if (requests !== null) await measureRequests(watched, point, requests);
      });
      if (canWrite(experiment) && experiment.isLatencyOnly !== true)
        point.writesPerSecondAt32 = await measureThroughput(experiment);
    });
  } finally {
    point.falseFailovers = countFailovers(experiment, startedAt);
    point.rttAfterMs = await roundTrip();
    point.rttBeforeMs = before ?? point.rttAfterMs;
    const driftMs = Math.abs(point.rttAfterMs - point.rttBeforeMs);
    if (bed.isRealTime) point.overload = machine.overload(driftMs);
  }
}

/** A system that is reached only through a URL has no client for writes and reads. */
function canWrite({ session }: Experiment): boolean {
  return offeredBy(session.plan.topology).includes("write");
}

async function warmUp({ bed, load, session }: Experiment): Promise<void> {
  const bootMs = bootMsOf(session.plan.topology);
  const loop = { site: "a", inFlight: bed.isRealTime ? 32 : 8, count: 256, bootMs } as const;
  const minMs = bed.isRealTime ? WARM_UP_MS : 0;
  await load.run(load.read, { ...loop, minMs: minMs / 4 });
  await load.run(load.overwrite, { ...loop, minMs });
}

/** Writes a second. */
async function measureThroughput(experiment: Experiment): Promise<number> {
  const { bed, load, samples, impairment, objectives = [] } = experiment;
  const { inFlight, rounds, lossyRounds } = THROUGHPUT;
  // Stalls are rare and long, so a lossy link needs many more rounds for a steady mean.
  const isAsked = objectives.some(({ metric }) => metric.kind === "throughput");
  const many = Math.min(samples, isAsked ? 10_000 : lossyRounds);
  const count = inFlight * ((impairment?.lossPercent ?? 0) > 0 ? many : rounds);
  const began = bed.rig.now();
  const minMs = bed.isRealTime ? THROUGHPUT.minMs : 0;
  const { length } = await load.run(load.overwrite, { inFlight, count, site: "a", minMs });
  return (length * 1e6) / (bed.rig.now() - began);
}

async function impaired({ bed, impairment }: Experiment, work: () => Promise<void>): Promise<void> {
  if (impairment === null) return work();
  const { topology } = bed.rig;
  const links = [...topology.links, ...(topology.clientLinks ?? [])]
    .filter((link) => isBetweenSites(link, topology) || link.channel === "wan")
    .map(({ id }) => id);
  await bed.rig.delay(links, impairment, "both");
  try {
    await work();
  } finally {
    await bed.rig.undelay(links);
  }
}

/** A pair that changes its mirror link or quorum service passes these with both copies in sync. */
const PASSING_STATES = new Set<unknown>(["suspended", "blocked", "pre-elected"]);

/** How often the pair has dropped a host or left lockstep since it was first redundant. */
function countFailovers({ bed }: Experiment, began: Micros): number {
  if (!has(bed.rig, "pair"))
    return bed.rig.events().filter(({ what, at }) => what === "promoted" && at > began).length;
  const isProtected = bed.rig
    .events()
    .filter(({ source, what }) => source === "host a" && what === "state")
    .filter(({ derived }) => !PASSING_STATES.has(derived))
    .map(({ derived }) => derived === "duplex");
  return isProtected.filter((now, index) => !now && isProtected[index - 1] === true).length;
}

/** A failure of one of these checks loses service, not data. */
const SERVICE_CHECKS = ["recovery", "liveness", "convergence", "processes"];

/** These have nothing to judge at a point without a site loss. */
const AFTER_FAULT = ["recovery", "convergence"];

/** @throws HarnessError if the harness failed, or the system bypassed the proxies */
function addFigures(point: Measurement, run: VerdictDocument, { rig, plan }: RunSession): void {
  const { checks, broken, recovery, lost, divergence, dr } = run;
  if (broken !== null) throw new HarnessError("RUN_FOLDER", broken.message, { hint: broken.hint });
  const proxied = checks.find(({ name }) => name === "proxied");
  if (proxied !== undefined && proxied.verdict !== "pass") {
    const hint = "Without the proxies there is no distance. See docs/guides/adapters.md.";
    throw new HarnessError("ADAPTER_FAILED", proxied.why, { hint });
  }
  const isMoot = ({ name, verdict }: CheckResult): boolean =>
    plan.steps.length === 0 && verdict === "unknown" && AFTER_FAULT.includes(name);
  for (const check of checks) if (!isMoot(check)) addCheck(point, check);
  const isViolated = checks.some((it) => it.name === "invariants" && it.verdict === "fail");
  if (isViolated && isSimulated(rig.bed))
    point.incomplete = "the simulation stopped at the violation; writes in flight may differ";
  const isJudged = (name: string): boolean =>
    checks.some((check) => check.name === name && check.verdict !== "unknown");
  // The clients of the lost site wait for its return, so only the last site's downtime counts.
  point.downtimeMs =
    recovery.findLast(({ fault }) => fault === recovery[0]?.fault)?.interruptionMs ?? null;
  if (isJudged("durability")) point.lostWrites = (point.lostWrites ?? 0) + lost.acknowledged;
  if (dr !== undefined) {
    point.dr = { lagP95Ms: dr.lagMs.p95, rpoMs: dr.promotions[0]?.rpoMs ?? null };
  } else if (has(rig, "disks") && isJudged("divergence")) {
    point.divergentBlocks = divergence.knownBlocks + divergence.silentBlocks;
  }
}

/** The writes of the latency phase are not in the run's history, and must survive too. */
function checkTimedWrites(
  point: Measurement,
  history: readonly HistoryLine[],
  { rig, plan }: RunSession,
): void {
  const operations = operationsOf(history);
  if (plan.topology.dr === undefined) {
    const { check, lost } = checkDurability(operations, rig.events());
    addCheck(point, check);
    if (check.verdict !== "unknown") point.lostWrites = lost.acknowledged;
    return;
  }
  const { check, lost } = checkConsistentPrefix(operations, rig.events());
  addCheck(point, check);
  point.lostWrites = lost;
}

function addCheck(point: Measurement, { name, verdict, why }: CheckResult): void {
  if (verdict === "pass") return;
  if (verdict === "unknown") point.incomplete ??= `${name} ${UNCHECKED}: ${why}`;
  else if (SERVICE_CHECKS.includes(name)) point.incomplete ??= `${name}: ${why}`;
  else point.violations.push(`${name}: ${why}`);
}

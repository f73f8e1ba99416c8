/**
 * Measures one point of a sweep (one distance at one protection level) on a running cluster. It
 * warms up, counts round trips, measures latency and throughput, cuts the power of the active site,
 * and checks that no acknowledged write was lost. See docs/reference/limits.md.
 */

import { isEmbeddedProxy } from "../../../../harness/bed/proxy/toxics.ts";
import { bootMsOf } from "../../../../harness/guests/registry.ts";
import { usesRealSites } from "../../../../harness/record/beds.ts";
import { timingOf } from "../../../../harness/rig/sites.ts";
import { hostedGuestOf, systemOf } from "../../../../harness/systems/registry.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { withGuestRate } from "../../../plan/rate.ts";
import { isLinkFull } from "../decision/capacity.ts";
import { RECORD_BYTES, unitOf } from "../load/load.ts";
import { offeredBy } from "../load/workload.ts";
import type { Trial } from "../question/method.ts";
import { inOnePlace, isPlain, timeEachPartOfLink, timeWithoutDistance } from "./calibration.ts";
import { Incomplete } from "./clients.ts";
import { applyFlushTimes, assumeOrdinaryDisks, impaired } from "./conditions.ts";
import { countFromOtherSite, countRoundTrips } from "./count.ts";
import type { Experiment } from "./experiment.ts";
import { countFailovers, hasDroppedDisk } from "./failovers.ts";
import { measureOperations, measureRequests, prepareRequests, writesOf } from "./latency.ts";
import { replayOutages } from "./outage-trial.ts";
import { driftOf, MachineWatch } from "./overload.ts";
import { addFigures, addStarvation, checkTimedWrites } from "./point-checks.ts";
import { countLoad, measureResync } from "./resync-trial.ts";
import { loseActiveSite, losePrimarySite, untilRedundant } from "./site-loss.ts";
import { clientCountsOf, measureThroughput, USUAL_CLIENTS } from "./throughput.ts";
import { IDLE_US, linkRoundTrip, watchedBy } from "./watched.ts";
import type { RequestSource } from "./workload-requests.ts";

/** Real hosts need thousands of requests until their hot code is optimised. */
const WARM_UP_MS = 1_200;

export function emptyPoint(experiment: Experiment): Measurement {
  const spec = experiment.session.plan.topology;
  return {
    level: hostedGuestOf(spec) === undefined ? 0 : spec.level,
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
    ...(isPlain(experiment) && { isPlain: true }),
    ...flawsOf(experiment),
    ...(experiment.bytes && { recorded: experiment.bytes }),
  };
}

/**
 * Runs the experiment and ends its session.
 * @param point is filled in step by step, so that the caller keeps the results if this throws
 */
export async function measurePoint(
  experiment: Experiment,
  point = emptyPoint(experiment),
): Promise<Measurement> {
  const { session, load, trial } = experiment;
  const spec = session.plan.topology;
  session.plan = withGuestRate(session.plan);
  if (trial !== undefined) return runTrial(experiment, trial, point);
  let timedLost = canWrite(experiment) ? null : 0;
  try {
    await measureSteadyState(experiment, point);
    const isSiteLost =
      experiment.isLatencyOnly !== true && systemOf(spec).servers?.hasTakeover !== false;
    experiment.onStep?.(
      isSiteLost ? "losing the active site, then checking the data" : "checking the data",
    );
    const beforeReturn = (): Promise<void> => assumeOrdinaryDisks(experiment);
    await impaired(experiment, async () => {
      if (spec.dr !== undefined) await losePrimarySite(session);
      else if (isSiteLost) point.resyncMs = await loseActiveSite(session, { beforeReturn });
      else await session.startLoad();
    });
    if (canWrite(experiment)) {
      await load.readBack(spec.dr === undefined && isSiteLost ? "b" : "a");
      timedLost = checkTimedWrites(point, load.history, session);
    }
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    point.incomplete = error.message;
    await settle(experiment);
  }
  const run = await session.judge(spec.dr === undefined ? "redundant" : "served");
  addFigures(point, run, session, timedLost);
  await addStarvation(point, run, session);
  return point;
}

/**
 * Waits for the cluster to recover from an unfinished load. An overloaded pair can look redundant
 * and drop its standby a moment later. The disk comparison would mistake the backlog for
 * divergence.
 */
async function settle({ bed: { rig }, session }: Experiment): Promise<void> {
  await rig.until(rig.now() + 1_000 * timingOf(session.plan.topology).stepTimeout);
  await untilRedundant(session, "the load's end").catch((error: unknown) => {
    // The point is incomplete already, and the run's own checks report this too.
    if (!(error instanceof Incomplete)) throw error;
  });
}

/**
 * Runs an extra measurement (see `Trial`) instead of the usual one. Its faults are in no fault
 * plan, so the usual checkers do not run. Only the simulator's invariants apply.
 */
async function runTrial(
  experiment: Experiment,
  trial: Trial,
  point: Measurement,
): Promise<Measurement> {
  const { session, bed } = experiment;
  const machine = new MachineWatch();
  try {
    await untilRedundant(session, "its start");
    if (canWrite(experiment)) await warmUp(experiment);
    await bed.rig.real?.calibrate();
    await applyFlushTimes(experiment);
    await machine.whileIdle(() => bed.rig.until(bed.rig.now() + IDLE_US));
    if ("dataBytes" in trial) point.resync = await measureResync(experiment, trial);
    else if ("outages" in trial) {
      point.replays = [];
      await replayOutages(experiment, trial.outages, point.replays);
    } else {
      const needed = await countLoad(experiment);
      if (needed !== null) point.bandwidth = { needed, link: null };
    }
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    point.incomplete = error.message;
  }
  if (bed.isRealTime) point.overload = machine.overload(0);
  for (const { what, name, detail } of bed.rig.events())
    if (what === "violation")
      point.violations.push(`invariants: ${String(name)}: ${String(detail)}`);
  await session.abandon();
  return point;
}

/** Records how this test bed's packet loss and TCP handshakes differ from those of a real link. */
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
  const { bed, session, basis } = experiment;
  const { rig } = bed;
  const machine = new MachineWatch();
  const roundTrip = (): Promise<number> => linkRoundTrip(experiment, machine);
  let startedAt = rig.now();
  let before: number | undefined;
  try {
    await untilRedundant(session, "its start");
    if (canWrite(experiment)) await warmUp(experiment);
    const requests = await prepareRequests(experiment);
    if (basis !== undefined) {
      await untilRedundant(session, "the warm-up");
      point.counts = experiment.counts ?? (await countRoundTrips(experiment, requests));
      point.countFromOtherSite = await countFromOtherSite(experiment, requests);
      // A failover on the longer links of the count says nothing about this distance.
      startedAt = rig.now();
    }
    // The start-up, during which the links were first calibrated, is the busiest time.
    await rig.real?.calibrate();
    await applyFlushTimes(experiment);
    if (basis !== undefined)
      point.withoutDistance = await timeWithoutDistance(experiment, requests, () => {
        point.isSaturatedWithoutDistance = true;
      });
    before = await roundTrip();
    point.rttBeforeMs = before;
    point.rttAfterMs = before;
    await impaired(experiment, async () => {
      const watched = bed.isRealTime ? watchedBy(machine, experiment, point) : experiment;
      if (canWrite(experiment)) await measureOperations(watched, point);
      if (requests !== null) await measureRequests(watched, point, requests);
    });
    if (canWrite(experiment) && experiment.isLatencyOnly !== true && !experiment.isBytesOnly)
      await addThroughputs(experiment, point, requests);
    await addPartsOfLink(experiment, point, requests);
  } finally {
    if (bed.isRealTime) point.overload = machine.overload(0);
    point.falseFailovers = countFailovers(rig, startedAt);
    if (hasDroppedDisk(rig, startedAt)) point.isDiskDropped = true;
    point.rttAfterMs = await roundTrip();
    point.rttBeforeMs = before ?? point.rttAfterMs;
    if (bed.isRealTime) point.overload = machine.overload(driftOf(point, rig.bed));
  }
}

/** A full link needs no such comparison, and neither does a point that only locates a limit. */
async function addPartsOfLink(
  experiment: Experiment,
  point: Measurement,
  requests: RequestSource | null,
): Promise<void> {
  const { impairment, isLatencyOnly, isBytesOnly } = experiment;
  if (!impairment?.rateKBps || isLatencyOnly === true || isBytesOnly) return;
  if (point.withoutDistance === undefined || isLinkFull(point) || point.reachedPerSecond) return;
  Object.assign(point, await timeEachPartOfLink(experiment, requests, impairment));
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

/** Those that an objective names are also measured without distance. */
async function addThroughputs(
  experiment: Experiment,
  point: Measurement,
  requests: RequestSource | null,
): Promise<void> {
  const asked = clientCountsOf(experiment.objectives);
  const unit = unitOf(experiment);
  const source = requests ?? writesOf(experiment);
  // Nobody asked for this figure, so large writes must not flood the link for it.
  if (
    (unit === "request" || !asked.includes(USUAL_CLIENTS)) &&
    experiment.valueBytes <= RECORD_BYTES
  ) {
    const usual = await impaired(experiment, () =>
      measureThroughput(experiment, writesOf(experiment), USUAL_CLIENTS, "write"),
    );
    point.writesPerSecondAt32 = usual.perSecond;
  }
  for (const clients of asked) {
    const found = await impaired(experiment, () =>
      measureThroughput(experiment, source, clients, unit),
    );
    if (clients === USUAL_CLIENTS && unit === "write") point.writesPerSecondAt32 = found.perSecond;
    point.throughputs = [...(point.throughputs ?? []), found];
    if (experiment.isAsked !== true || usesRealSites(experiment.bed.rig.bed)) continue;
    // The link keeps its bandwidth, which is no cost of its length.
    const clean = { ...experiment, impairment: null };
    const near = await inOnePlace(
      experiment,
      () => measureThroughput(clean, source, clients, unit),
      experiment.impairment?.rateKBps,
    );
    found.withoutDistance = near.perSecond;
  }
}

/** The experiment at one distance and level (docs/internals/limits-method.md). */
import { median } from "simple-statistics";
import { isEmbeddedProxy } from "../../../harness/bed/proxy/toxics.ts";
import { checkConsistentPrefix } from "../../../harness/check/dr/consistent-prefix.ts";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { operationsOf } from "../../../harness/check/operations.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import type {
  CheckResult,
  HistoryLine,
  Micros,
  VerdictDocument,
} from "../../../harness/record/types.ts";
import { has } from "../../../harness/rig/rig.ts";
import { isBetweenSites } from "../../../harness/rig/sites.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { hasCapability, systemOf } from "../../../harness/systems/registry.ts";
import { bootMsOf } from "../../../harness/systems/vm/guests/registry.ts";
import { type Measurement, UNCHECKED } from "../../../reports/limits/sweep.ts";
import type { RunSession } from "../../run/session.ts";
import type { Experiment } from "./experiment.ts";
import { measureOperations, measureRequests, prepareRequests } from "./latency.ts";
import { Incomplete } from "./load.ts";
import { MachineWatch } from "./overload.ts";
import { loseActiveSite, losePrimarySite, untilRedundant } from "./site-loss.ts";
import { offeredBy } from "./workload-requests.ts";

const ROUND_TRIPS = 15;
const IDLE_US = 200_000;
/** Real hosts need thousands of requests until their hot code is optimised. */
const WARM_UP_MS = 1_200;
const THROUGHPUT = { inFlight: 32, rounds: 20, lossyRounds: 100, minMs: 1_000 } as const;

/** Ends the session. */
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
    const isSiteLost = experiment.isLatencyOnly !== true && systemOf(spec).hasTakeover !== false;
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
function flawsOf({
  bed,
  impairment,
}: Experiment): Pick<Measurement, "inexactLoss" | "hasFreeHandshakes"> {
  const { lossPercent: percent = 0, hasHandshake = false } = impairment ?? {};
  const isModelled = !bed.isRealTime || isEmbeddedProxy(bed.rig.proxy);
  const by = bed.rig.bed === "containers" ? "firewall" : "stalls";
  return {
    ...(percent > 0 && (by === "firewall" || !isModelled) && { inexactLoss: { by, percent } }),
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
        if (canWrite(experiment)) await measureOperations(experiment, point);
        if (requests !== null) await measureRequests(experiment, point, requests);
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
  if (
    checks.some(({ name, verdict }) => name === "invariants" && verdict === "fail") &&
    isSimulated(rig.bed)
  )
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

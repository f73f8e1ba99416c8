/** The experiment at one distance and level (docs/reference/limits.md, "Method"). */
import { median } from "simple-statistics";
import type { Micros } from "../../../harness/record/types.ts";
import type { LinkDelay } from "../../../harness/rig/rig.ts";
import { has } from "../../../harness/rig/rig.ts";
import { isBetweenSites } from "../../../harness/rig/sites.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { Measurement } from "../../../reports/limits/sweep.ts";
import type { ScriptedSession } from "../../run/scripted-session.ts";
import { addFigures, checkTimedWrites } from "./figures.ts";
import { Incomplete, type Load } from "./load.ts";
import { MachineWatch } from "./overload.ts";
import { loseActiveSite, losePrimarySite, untilRedundant } from "./site-loss.ts";
import type { Testbed } from "./testbed.ts";

export interface Experiment {
  readonly bed: Testbed;
  readonly load: Load;
  readonly session: ScriptedSession;
  /** Jitter, loss and bandwidth limit between the sites. */
  readonly impairment: LinkDelay | null;
  /** Of each latency phase. */
  readonly samples: number;
}

const ROUND_TRIPS = 15;
const IDLE_US = 250_000;
/** Real hosts need thousands of requests until their hot code is optimised. */
const WARM_UP_MS = 2_000;
const THROUGHPUT = { inFlight: 32, rounds: 20, minMs: 1_000 } as const;

/** Ends the session. */
export async function measurePoint(experiment: Experiment): Promise<Measurement> {
  const { session, load } = experiment;
  const spec = session.plan.topology;
  const point: Measurement = {
    level: systemOf(spec).level === 0 ? 0 : spec.level,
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
  };
  try {
    await measureSteadyState(experiment, point);
    await impaired(experiment, async () => {
      if (spec.dr === undefined) point.resyncMs = await loseActiveSite(session);
      else await losePrimarySite(session);
    });
    await load.readBack(spec.dr === undefined ? "b" : "a");
    checkTimedWrites(point, load.history, session);
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    point.incomplete = error.message;
  }
  addFigures(point, await session.judge(spec.dr === undefined ? "redundant" : "served"), session);
  return point;
}

async function measureSteadyState(experiment: Experiment, point: Measurement): Promise<void> {
  const { bed, load, session, samples } = experiment;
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
    await warmUp(experiment);
    before = await roundTrip();
    await impaired(experiment, async () => {
      const one = { site: "a", inFlight: 1, count: samples } as const;
      await machine.whileMeasuring(async () => {
        point.writesMs = await load.run(load.write, one);
        point.readsMs = await load.run(load.read, one);
      });
      // Stalls are rare and long, so a lossy link needs many more rounds for a steady mean.
      const { inFlight, rounds } = THROUGHPUT;
      const count = inFlight * ((experiment.impairment?.lossPercent ?? 0) > 0 ? samples : rounds);
      const began = rig.now();
      const minMs = bed.isRealTime ? THROUGHPUT.minMs : 0;
      const { length } = await load.run(load.overwrite, { inFlight, count, site: "a", minMs });
      point.writesPerSecondAt32 = (length * 1e6) / (rig.now() - began);
    });
  } finally {
    point.falseFailovers = countFailovers(experiment, startedAt);
    point.rttAfterMs = await roundTrip();
    point.rttBeforeMs = before ?? point.rttAfterMs;
    const driftMs = Math.abs(point.rttAfterMs - point.rttBeforeMs);
    if (bed.isRealTime) point.overload = machine.overload(driftMs);
  }
}

async function warmUp({ bed, load }: Experiment): Promise<void> {
  const loop = { site: "a", inFlight: 8, count: 256 } as const;
  const minMs = bed.isRealTime ? WARM_UP_MS : 0;
  await load.run(load.read, { ...loop, minMs: minMs / 4 });
  await load.run(load.overwrite, { ...loop, minMs });
}

async function impaired({ bed, impairment }: Experiment, work: () => Promise<void>): Promise<void> {
  if (impairment === null) return work();
  const { topology } = bed.rig;
  const links = topology.links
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

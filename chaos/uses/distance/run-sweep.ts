import { NO_DELAY } from "../../../harness/bed/proxy/link-table.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { SWEEP_SCHEMA } from "../../../harness/record/schemas.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { isOnlyRecovery, ofMirror } from "../../../reports/limits/objective.ts";
import { askedRtt, isProbeLoad, type Sweep } from "../../../reports/limits/sweep.ts";
import { sweepApplication } from "./application-sweep.ts";
import { saveSweep } from "./folder.ts";
import type { SweepRun } from "./point-runner.ts";
import type { Settings } from "./question/settings.ts";
import { SlowerDisks } from "./slower-disks.ts";
import { Sweeper } from "./sweeper.ts";
import { TimeLimit } from "./time-limit.ts";

/** Saves the sweep after each point. An interruption or a `failure` keeps the points so far. */
export async function runSweep(run: SweepRun): Promise<{ sweep: Sweep; failure: unknown }> {
  const { sites, levels, method, system, description } = run.settings;
  const sweep: Sweep = {
    schema: SWEEP_SCHEMA,
    ...run.origin,
    proxy: "not started",
    ...description,
    basis: method.basis,
    levels: isOnlyRecovery(method.objectives) ? [] : levels,
    wan: wanOf(run.settings),
    objectives: method.objectives.map(({ text }) => text),
    rttsMs: sites.map(({ linkDelayMs }) => 2 * linkDelayMs),
    measurements: [],
    ...(dependsOnFlush(run.settings) && { flushRuns: [] }),
    ...(systemOf(system).vms !== undefined ? {} : await describeSystem(run)),
    isCutShort: true,
  };
  try {
    await (run.settings.isApplication ? sweepApplication(sweep, run) : sweepPoints(sweep, run));
    sweep.isCutShort = false;
    return { sweep, failure: null };
  } catch (failure: unknown) {
    return { sweep, failure: run.signal.aborted ? null : failure };
  }
}

/** Measures each point on a cluster of its own. */
async function sweepPoints(sweep: Sweep, run: SweepRun): Promise<void> {
  const { method } = run.settings;
  const mirror = { ...method, objectives: ofMirror(method.objectives) };
  const own = { ...run, settings: { ...run.settings, method: mirror } };
  const clock = new TimeLimit(run.settings.timeLimitMs);
  const sweeper = new Sweeper(sweep, own, clock, () => saveSweep(run.folder, sweep));
  const slower = new SlowerDisks(sweep, own, clock);
  if (mirror.objectives.length < method.objectives.length) await sweeper.countShipped();
  await measurePlanned(sweep, own, sweeper, slower);
  // Other distances say nothing about a link that changes.
  const isSteady = sweep.link?.stretch === undefined;
  // The budget of one distance says how far it holds, which is not worth another real cluster.
  const isCheap = askedRtt(sweep) === null || isSimulated(sweep.bed);
  if (run.settings.isSearch && isSteady && isCheap) {
    await sweeper.search(slower.levelsToSearch("fast"));
    await slower.search();
  }
}

/** A load in bytes that only has to fit the link waits for no flush. */
function dependsOnFlush({ method, description }: Settings): boolean {
  const isTimed = ofMirror(method.objectives).length > 0 || description.dataBytes !== undefined;
  return method.basis?.slowFlushMs !== undefined && isTimed;
}

/** The levels take turns, so that a change in the machine's speed affects both alike. */
async function measurePlanned(
  sweep: Sweep,
  run: SweepRun,
  sweeper: Sweeper,
  slower: SlowerDisks,
): Promise<void> {
  const { sites } = run.settings;
  const { levels } = sweep;
  const hasDr = run.settings.hasDr && levels.length > 0;
  const isAsked = sites.length === 1;
  const count = sites.length * (levels.length + Number(hasDr));
  let number = 0;
  const nextLabel = (): string => `point ${++number} of ${count}`;
  for (const site of sites) {
    for (const [index, level] of levels.entries()) {
      // Each level gets an equal part of the time that is left.
      const share = isAsked ? 1 / (levels.length - index) : 1;
      const label = nextLabel();
      const ownShare = share * (1 - slower.share);
      await sweeper.addPlanned(level, site, label, ownShare);
      await slower.addPlanned(level, site, label, (share - ownShare) / (1 - ownShare));
    }
    if (isAsked) run.onAnswer(sweep);
    if (hasDr) await sweeper.addRecoverySite(site, nextLabel());
  }
  if (hasDr && !isProbeLoad(sweep)) await sweeper.countShipped();
}

/** The worst stretch of a ping file may meet the busiest stretch of the load. */
function wanOf({ method: { impairment }, stretch }: Settings): Sweep["wan"] {
  const links = [impairment ?? NO_DELAY, stretch ?? NO_DELAY];
  const latesMs = links.map(
    ({ latencyMs, jitterMs, spikes = [] }) =>
      2 * (latencyMs + jitterMs) + Math.max(0, ...spikes.map(({ maxMs }) => maxMs)),
  );
  return {
    bytesPerSecond: 1_000 * (impairment?.rateKBps ?? 0) || null,
    lossPercent: Math.max(...links.map(({ lossPercent = 0 }) => lossPercent)),
    lateMs: Math.max(...latesMs),
  };
}

async function describeSystem({
  settings,
  env,
}: SweepRun): Promise<Pick<Sweep, "system" | "levels" | "conditions">> {
  const system = systemOf(settings.system);
  const version = `${system.name} ${(await system.servers?.installed?.(env)) ?? ""}`.trim();
  const options = Object.entries(settings.system.options ?? {}).map((option) => option.join("="));
  return {
    system: system.name,
    levels: [0],
    conditions: [version, ...options, ...settings.description.conditions],
  };
}

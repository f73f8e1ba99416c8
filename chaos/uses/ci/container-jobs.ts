/**
 * Runs clusters in containers side by side. They cannot be pinned to CPUs, so they share the
 * engine's. A result that the neighbours may explain is repeated alone, and the repeat counts.
 */
import { type EngineResources, readEngineResources } from "../../../harness/docker/engine.ts";
import { conflictOfCopies } from "../../../harness/docker/file/side-by-side.ts";
import { applicationOf } from "../../../harness/guests/compose/project/application.ts";
import { chooseMembers, levelOf } from "../../../harness/guests/compose/read/members.ts";
import { guestOf, isCheckpointed } from "../../../harness/guests/registry.ts";
import type { CheckResult, VerdictDocument } from "../../../harness/record/types.ts";
import { availableResources, type Resources } from "../../../harness/support/resources.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { startsApplication } from "../../plan/application.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { ScenarioRuns } from "./scenario-runs.ts";
import type { Place } from "./types.ts";

/** What one cluster gets by default. With `--jobs`, half of the cores will do. */
const SHARE = {
  usual: { cores: 2, memoryMiB: 2_048 },
  /** Each host keeps the memory of a VM, and its emulator keeps a core busy. */
  checkpointed: { cores: 4, memoryMiB: 6_144 },
} as const;
/** A cluster takes about six of the 30 subnets that an engine has by default. */
const SUBNETS = 6;
/** That leaves some of them to other projects. */
const DEFAULT_MAX = 4;

function clustersInPools({ subnets }: EngineResources): number {
  return Math.max(1, Math.floor(subnets / SUBNETS));
}

/** How many clusters fit an engine: by default, and at most. */
export function clustersThatFit(
  engine: EngineResources,
  hasCheckpoints: boolean,
  machine: Resources = availableResources(),
): { readonly usual: number; readonly most: number } {
  const share = hasCheckpoints ? SHARE.checkpointed : SHARE.usual;
  const fitting = (cores: number, memoryMiB: number): number =>
    Math.max(1, Math.floor(Math.min(cores / share.cores, memoryMiB / share.memoryMiB)));
  // An engine inside a container reports the whole machine, without that container's limits.
  const cores = Math.min(engine.cores, machine.cores);
  const memoryMiB = Math.min(engine.memoryMiB, machine.memoryMiB);
  return {
    usual: Math.min(DEFAULT_MAX, clustersInPools(engine), fitting(cores, memoryMiB)),
    most: Math.min(clustersInPools(engine), fitting(2 * engine.cores, engine.memoryMiB)),
  };
}

/**
 * The number of clusters that run at once.
 * @param scenarios those that run in containers
 * @throws UsageError if `jobs` clusters do not fit, or would disturb each other
 */
export async function containerJobsFor(
  scenarios: readonly ScenarioRuns[],
  { jobs, runs }: { readonly jobs: number | undefined; readonly runs: number },
  { env }: Pick<Place, "env">,
): Promise<number> {
  if (runs < 2 || jobs === 1) return 1;
  const plans = scenarios.map((scenario) => scenario.planFor(1));
  const conflict = plans.map(conflictIn).find((found) => found !== null);
  // The cells of an experiment are compared by their times.
  const isExperiment = scenarios.some(({ asked }) => asked.cell !== undefined);
  if (jobs === undefined && (conflict !== undefined || isExperiment)) return 1;
  if (conflict !== undefined) {
    const why = `two copies of these services cannot run at once: ${conflict}`;
    throw new UsageError(why, "Leave --jobs out.");
  }
  const engine = await readEngineResources(env);
  // The first run reports the engine that does not answer.
  if (engine === undefined) return 1;
  const hasCheckpoints = plans.some(({ topology }) => isCheckpointed(topology));
  const { usual, most } = clustersThatFit(engine, hasCheckpoints);
  const count = Math.min(jobs ?? usual, runs);
  if (count <= most) return count;
  if (most === clustersInPools(engine))
    throw new UsageError(
      `${count} clusters need about ${SUBNETS * count} networks, and the engine's address pools hold ${engine.subnets}`,
      `Use --jobs ${most}, or set default-address-pools in Docker's daemon.json.`,
    );
  const gibibytes = (engine.memoryMiB / 1_024).toFixed(1);
  throw new UsageError(
    `${count} clusters do not fit an engine with ${engine.cores} CPUs and ${gibibytes} GiB`,
    `Use --jobs ${most}, or give Docker more.`,
  );
}

function conflictIn({ topology, workload }: Plan): string | null {
  const { source } = guestOf(topology);
  if (source === undefined) return null;
  const guest = chooseMembers(source, topology.options, levelOf(topology));
  const nodes = startsApplication(workload.name, topology)
    ? applicationOf(guest).nodes
    : guest.members.map(({ node }) => node);
  return conflictOfCopies({ nodes });
}

/**
 * Why the result of a run beside others does not count. Null if it does. A neighbour adds fractions
 * of a second, so it may explain a missed time limit, but neither wrong data nor a lasting outage.
 */
export function doubtAbout(verdict: VerdictDocument): string | null {
  if (verdict.verdict === "broken") return "broke";
  const failed = verdict.checks.filter((check) => check.verdict === "fail");
  const isTimeLimit = ({ name, concern }: CheckResult): boolean =>
    (name === "gates" || name === "expectations") && concern === "time";
  if (failed.length > 0) return failed.every(isTimeLimit) ? "missed a time limit" : null;
  const results = [...verdict.checks, ...(verdict.gates ?? [])];
  if (verdict.starved !== undefined || results.some(({ excuse }) => excuse === "starved"))
    return "was starved";
  if (verdict.checks.some(({ name, verdict }) => name === "baseline" && verdict === "unknown"))
    return "had no healthy baseline";
  return verdict.overload === undefined ? null : "was overloaded";
}

/** Lets runs share the engine, or take it for themselves. */
export class Neighbours {
  readonly #running = new Set<Promise<unknown>>();
  /** Settles when the last repeat that was asked for has ended. */
  #repeats: Promise<unknown> = Promise.resolve();

  /** @param onDoubt is told before the repeat, which waits for the runs that have started */
  async run(
    attempt: () => Promise<RunOutcome>,
    signal: AbortSignal,
    onDoubt: (doubt: string, first: RunOutcome) => void,
  ): Promise<RunOutcome> {
    let awaited: Promise<unknown>;
    do {
      awaited = this.#repeats;
      await awaited;
    } while (awaited !== this.#repeats);
    const running = attempt();
    this.#running.add(running);
    const first = await running.finally(() => this.#running.delete(running));
    const doubt = signal.aborted ? null : doubtAbout(first.verdict);
    if (doubt === null) return first;
    onDoubt(doubt, first);
    const others = Promise.allSettled([this.#repeats, ...this.#running]);
    const repeat = others.then(() => (signal.aborted ? first : attempt()));
    this.#repeats = repeat.catch(() => undefined);
    return repeat;
  }
}

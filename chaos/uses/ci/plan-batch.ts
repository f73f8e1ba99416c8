/**
 * Loads every selected scenario and lists its runs, before any of them starts. A task is one
 * scenario with one seed. With `--shard i/n`, every task belongs to exactly one shard.
 */
import { resolve } from "node:path";
import { isSimulated } from "../../../harness/record/beds.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Results, ScenarioNote, Shard } from "../../../reports/ci/summary.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { prepareCells } from "./experiment.ts";
import { NotRunnable, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";
import { hashOf } from "./summary-file.ts";
import type { Place, SeedRange } from "./types.ts";

export interface Task {
  readonly scenario: ScenarioRuns;
  readonly seed: number;
}

export interface Selection {
  /**
   * Sorted by name, so that shards agree whatever the order of their arguments. The cells of one
   * scenario keep their order.
   */
  readonly scenarios: readonly ScenarioRuns[];
  readonly skipped: readonly ScenarioNote[];
}

/** @throws UsageError, HarnessError BAD_SCENARIO */
export function loadSelection(
  names: readonly string[],
  settings: Omit<RunsAsked, "name">,
  place: Place,
): Selection {
  const byName = new Map<string, readonly ScenarioRuns[]>();
  const skipped: ScenarioNote[] = [];
  for (const name of new Map(names.map((given) => [resolve(place.cwd, given), given])).values()) {
    try {
      const cells = prepareCells({ ...settings, name }, place);
      const own = cells[0]?.scenario ?? cells[0]?.name ?? name;
      const [twin] = byName.get(own) ?? [];
      if (twin !== undefined) {
        throw new UsageError(
          `${twin.asked.name} and ${name} are both named ${own}`,
          "Give each scenario its own `name`; reports and baselines use it as the key.",
        );
      }
      byName.set(own, cells);
    } catch (error: unknown) {
      if (!(error instanceof NotRunnable)) throw error;
      skipped.push({ scenario: error.scenario, why: error.message });
    }
  }
  return {
    scenarios: [...byName.keys()].sort().flatMap((name) => byName.get(name) ?? []),
    skipped,
  };
}

/** @throws UsageError if there are more shards than runs */
export function planBatch(
  scenarios: readonly ScenarioRuns[],
  seeds: SeedRange,
  shard: Shard | undefined,
): { readonly tasks: readonly Task[]; readonly shard: Results["shard"] } {
  const length = seeds.last - seeds.first + 1;
  const all = scenarios.flatMap((scenario) =>
    Array.from({ length }, (_, offset) => ({ scenario, seed: seeds.first + offset })),
  );
  const batch = hashOf([seeds, scenarios.map((scenario) => scenario.planFor(seeds.first))]);
  return {
    tasks: inTurns(shardOfRuns(all, shard), seeds),
    shard: shard === undefined ? null : { ...shard, batch },
  };
}

/**
 * On real processes the cells of an experiment take turns, one seed at a time, and every other round
 * runs backwards. A machine that slows down then affects all cells alike.
 */
function inTurns(tasks: readonly Task[], { first }: SeedRange): readonly Task[] {
  const groups = groupBy(tasks, ({ scenario }) => scenario.scenario ?? scenario.name);
  return [...groups.values()].flatMap((own) => {
    if (own.every(({ scenario }) => isSimulated(scenario.bed))) return own;
    const bySeed = own.toSorted((left, right) => left.seed - right.seed);
    const rounds = [...groupBy(bySeed, ({ seed }) => String(seed))];
    return rounds.flatMap(([seed, round]) =>
      (Number(seed) - first) % 2 === 0 ? round : round.toReversed(),
    );
  });
}

/** Assigns the runs round-robin, which spreads a slow scenario's seeds over all shards. */
export function shardOfRuns<Run>(runs: readonly Run[], shard: Shard | undefined): readonly Run[] {
  if (shard === undefined) return runs;
  refuseEmptyShards(runs.length, shard);
  return runs.filter((_, position) => position % shard.count === shard.index - 1);
}

/** A contiguous part of the range, so that a shard can be resumed like any campaign. */
export function shardOfSeeds(seeds: SeedRange, shard: Shard | undefined): SeedRange {
  if (shard === undefined) return seeds;
  const total = seeds.last - seeds.first + 1;
  refuseEmptyShards(total, shard);
  const boundary = (index: number): number =>
    seeds.first + Math.floor((total * index) / shard.count);
  return { first: boundary(shard.index - 1), last: boundary(shard.index) - 1 };
}

function refuseEmptyShards(runs: number, { count }: Shard): void {
  if (runs >= count) return;
  throw new UsageError(
    `there are more shards (${count}) than runs (${runs})`,
    "Use fewer shards, or add scenarios or --seeds.",
  );
}

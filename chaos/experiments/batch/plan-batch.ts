/**
 * Loads every selected scenario and lists its runs, before any of them starts. A task is one
 * scenario with one seed. With `--shard i/n`, every task belongs to exactly one shard.
 */
import { resolve } from "node:path";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Results, ScenarioNote, Shard } from "../../../reports/ci/summary.ts";
import { NotRunnable, prepareRuns, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";
import { hashOf } from "./summary-file.ts";
import type { Place, SeedRange } from "./types.ts";

export interface Task {
  readonly scenario: ScenarioRuns;
  readonly seed: number;
}

export interface Selection {
  /** Sorted by name, so that shards agree whatever the order of their arguments. */
  readonly scenarios: readonly ScenarioRuns[];
  readonly skipped: readonly ScenarioNote[];
}

/** @throws UsageError, HarnessError BAD_SCENARIO */
export function loadSelection(
  names: readonly string[],
  settings: Omit<RunsAsked, "name">,
  place: Place,
): Selection {
  const scenarios = new Map<string, ScenarioRuns>();
  const skipped: ScenarioNote[] = [];
  for (const name of new Map(names.map((given) => [resolve(place.cwd, given), given])).values()) {
    try {
      const scenario = prepareRuns({ ...settings, name }, place);
      const twin = scenarios.get(scenario.name);
      if (twin !== undefined) {
        throw new UsageError(
          `${twin.asked.name} and ${name} are both named ${scenario.name}`,
          "Give each scenario its own `name`; reports and baselines use it as the key.",
        );
      }
      scenarios.set(scenario.name, scenario);
    } catch (error: unknown) {
      if (!(error instanceof NotRunnable)) throw error;
      skipped.push({ scenario: error.scenario, why: error.message });
    }
  }
  return { scenarios: [...scenarios.values()].sort((a, b) => (a.name < b.name ? -1 : 1)), skipped };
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
    tasks: shardOfRuns(all, shard),
    shard: shard === undefined ? null : { ...shard, batch },
  };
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

/** Loads every selected scenario and lists its runs, before any of them starts. */
import { resolve } from "node:path";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Results, ScenarioNote, Shard } from "../../../reports/ci/summary.ts";
import { NotRunnable, prepareRuns, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";
import { shardOfRuns } from "./shard.ts";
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

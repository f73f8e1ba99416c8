/**
 * Expands a scenario that varies settings into its cells. Each cell is then a scenario of the batch
 * like any other.
 */
import { resolve } from "node:path";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { SYSTEMS } from "../../../harness/systems/registry.ts";
import { counted } from "../../../reports/model/format.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { readWritten } from "../../plan/catalogue.ts";
import { cellsOf } from "../../plan/cells.ts";
import { requireEffects } from "../../plan/vary/effect.ts";
import { type Cell, gridOf } from "../../plan/vary/grid.ts";
import { fieldMeant } from "../../plan/vary/guesses.ts";
import type { Written } from "../../plan/vary/names.ts";
import { profileNamed } from "../../random/draw-plan.ts";
import { NotRunnable, prepareRuns, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";
import type { Place } from "./types.ts";

type Asked = Omit<RunsAsked, "commit">;

/** Null for random plans and for the scenarios of a compose file's table, which have no file. */
function writtenOf({ name, system, vary }: Asked, cwd: string): Written | null {
  const isRandom =
    profileNamed(name) !== null || SYSTEMS.some((one) => name === `swarm/${one.name}`);
  const isGenerated = cellsOf(system).has(name.split("/").slice(0, 2).join("/"));
  if (!isRandom && !isGenerated)
    return readWritten(/\.(ya?ml|json)$/.test(name) ? resolve(cwd, name) : name);
  if (vary === undefined) return null;
  const why = isRandom
    ? "draws its settings and steps from the seed"
    : "is part of a service table";
  throw new UsageError(
    `--vary needs a scenario with fixed steps, and ${name} ${why}`,
    "Name one such as any/pause-primary, or write the fault in a scenario file.",
  );
}

/** A stored plan holds the values of one cell already, so any cell stands for the scenario. */
function cellsAsked(written: Written | null, asked: Asked): readonly Cell[] {
  const cells = written === null ? [] : gridOf(written, asked);
  return asked.plan === undefined ? cells : cells.slice(0, 1);
}

/** @throws UsageError, HarnessError BAD_SCENARIO */
export function hasSeveralCells(asked: Asked, { cwd }: Place): boolean {
  return cellsAsked(writtenOf(asked, cwd), asked).length > 1;
}

/**
 * Validates every cell, and returns them in the order given. A scenario that varies nothing is
 * returned alone. A folder of requests repeats them for each file.
 *
 * @throws UsageError, HarnessError BAD_SCENARIO
 */
export function prepareCells(asked: RunsAsked, place: Place): readonly ScenarioRuns[] {
  const { requestFiles = [{}] } = asked;
  const refusals: NotRunnable[] = [];
  const cells = requestFiles.flatMap((file) => {
    try {
      return prepareGrid({ ...asked, ...file }, place);
    } catch (error: unknown) {
      if (!(error instanceof NotRunnable)) throw error;
      refusals.push(error);
      return [];
    }
  });
  const [refusal] = refusals;
  if (refusal === undefined) return cells;
  // A batch skips what is not runnable, and would pass without the other files.
  const hint = "Correct that file, or move it out of the folder.";
  throw cells.length === 0 ? refusal : new UsageError(refusal.message, hint);
}

function prepareGrid(asked: RunsAsked, place: Place): readonly ScenarioRuns[] {
  const written = writtenOf(asked, place.cwd);
  const cells = cellsAsked(written, asked);
  if (written === null || cells.length === 0) return [prepareUnvaried(asked, written, place)];
  const prepared = cells.map((cell) => ({ ...prepareRuns({ ...asked, cell }, place), cell }));
  if (asked.plan === undefined) requireEffects(asked.name, written, prepared);
  return prepared;
}

function prepareUnvaried(asked: RunsAsked, written: Written | null, place: Place): ScenarioRuns {
  try {
    return prepareRuns(asked, place);
  } catch (cause: unknown) {
    const hint = written && fieldMeant(written);
    if (hint === null || !(cause instanceof HarnessError)) throw cause;
    throw new HarnessError(cause.code, cause.message, { hint, cause });
  }
}

/** For each experiment, such as `a/b: 6 cells (lease 1s, 2s × level 1, 2, 3)`. */
export function describeCells(scenarios: readonly ScenarioRuns[]): readonly string[] {
  const ofOneFile = scenarios.filter(
    ({ asked }) => asked.workload === scenarios[0]?.asked.workload,
  );
  const experiments = groupBy(ofOneFile, ({ scenario = "" }) => scenario);
  return [...experiments].flatMap(([scenario, cells]) => {
    if (scenario === "" || cells.length === 1) return [];
    const settings = cells.flatMap(({ asked }) => asked.cell?.map(({ shown }) => shown) ?? []);
    const axes = [...groupBy(settings, ({ name }) => name)].map(
      ([name, values]) => `${name} ${[...new Set(values.map(({ text }) => text))].join(", ")}`,
    );
    return `${scenario}: ${counted(cells.length, "cell")} (${axes.join(" × ")})`;
  });
}

/** Runs the same fault against several systems, and writes the comparison. */

import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import { median } from "../../../harness/check/shared/stats.ts";
import { guestOf } from "../../../harness/guests/registry.ts";
import { factsOfMachine } from "../../../harness/record/origin.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { isUrl } from "../../../harness/workload/registry.ts";
import {
  type ComparedSystem,
  type SystemComparison,
  sampleOf,
} from "../../../reports/compare/comparison.ts";
import { renderCompareMarkdown } from "../../../reports/compare/text.ts";
import { type Plan, planRun } from "../../plan/plan.ts";
import { withOpenRate } from "../../plan/rate.ts";
import { parseSites } from "../../plan/sites.ts";
import type { RunOutcome } from "../../run/run.ts";
import { planRunner } from "../../uses/ci/plan-runs.ts";
import type { Place } from "../../uses/ci/types.ts";
import { type Conditions, type Entrant, entrantsOf } from "./contenders.ts";
import { type Row, takeTurns } from "./turns.ts";

export const COMPARE_FILES = {
  json: "compare.json",
  table: "compare.md",
  chart: "compare.svg",
  page: "report.html",
} as const;

export interface CompareRequest extends Conditions {
  readonly runs: number;
  readonly seed: number;
  readonly out: string;
  readonly commit: string;
  readonly onProgress: (line: string) => void;
}

export async function runComparison(
  names: readonly string[],
  request: CompareRequest,
  place: Place,
): Promise<{ readonly comparison: SystemComparison; readonly folder: string }> {
  const { fault, on, bed, runs, seed, commit, onProgress } = request;
  const entrants = await entrantsOf(names, request, place);
  const periods = entrants.map((entrant) => planOf(entrant, request, seed).workload.probePeriodMs);
  // Latency and lost writes depend on the rate, so all systems get the slowest one's.
  const probePeriodMs = Math.max(...periods);
  const root = resolve(place.cwd, request.out);
  const folder = createRunFolder({
    root,
    group: "compare",
    startedAt: new Date(),
    scenario: fault,
    seed,
  }).path;
  const runPlan = planRunner(request, place);
  const { rows, rate } = await takeTurns(entrants, runs, async (turn) => {
    // A simulated run may never yield to the event loop, which delivers Ctrl-C.
    await setImmediate();
    if (place.signal.aborted) return null;
    const own = planOf(turn.system, request, seed + turn.round);
    const periodMs = turn.rate === undefined ? probePeriodMs : 1_000 / turn.rate;
    const paced = { ...own, workload: { ...own.workload, probePeriodMs: periodMs } };
    const plan = request.rate === undefined && turn.mayLowerRate ? withOpenRate(paced) : paced;
    onProgress(`${turn.progress}: ${turn.system.name}, seed ${plan.seed}`);
    const files = fileFlagsOf(turn.system, plan);
    const outcome = await runPlan(plan, {
      replayOf: (record) => `${FAULTLINE} replay ${quoted(shortPath(record, place.cwd))}${files}`,
      onProgress: () => undefined,
    });
    return outcome.isInterrupted ? null : outcome;
  });
  const comparison: SystemComparison = {
    schema: 1,
    fault,
    on,
    bed,
    commit,
    ...(request.for === undefined ? {} : { forMs: request.for }),
    rttMs: 2 * parseSites(request).linkDelayMs,
    writesPerSecond: rate ?? 1_000 / probePeriodMs,
    environment: factsOfMachine(),
    systems: rows.map((row) => resultOf(row, request, rate)),
  };
  await writeReports(comparison, folder, !place.signal.aborted);
  return { comparison, folder };
}

function planOf(
  { scenario }: Entrant,
  { bed, workload, rate }: CompareRequest,
  seed: number,
): Plan {
  return planRun(scenario, {
    seed,
    bed,
    load: { rate },
    ...(workload !== undefined && { workload }),
  });
}

/** A replay runs only the files that its command names. */
function fileFlagsOf({ file = "" }: Entrant, { topology, workload }: Plan): string {
  return Object.entries({ system: file, guest: topology.guest ?? "", workload: workload.name })
    .filter(([, name]) => isModulePath(name) || isUrl(name))
    .map(([flag, name]) => ` --${flag} ${quoted(name)}`)
    .join("");
}

function resultOf(
  { system: entrant, outcomes }: Row<Entrant, RunOutcome>,
  request: CompareRequest,
  rate: number | undefined,
): ComparedSystem {
  const { name, scenario } = entrant;
  const { seed, commit, fault } = request;
  const { topology } = planOf(entrant, request, seed);
  const system = systemOf(topology);
  const facts = outcomes.find(({ verdict }) => verdict.broken === null)?.verdict.system;
  const guest =
    topology.guest === undefined ? "" : `${facts?.version ?? guestOf(topology).name} on `;
  const lagMs = median(outcomes.flatMap(({ verdict }) => verdict.dr?.lagMs.p95 ?? []));
  const isOwn = system.servers === undefined;
  return {
    name,
    hasOwnFault: !scenario.steps.some((step) => "fault" in step && step.fault === fault),
    version: isOwn
      ? `${guest}Faultline ${commit.replace(/(?<=^\w{7})\w{33}/, "")}`
      : (facts?.version ?? "version unknown"),
    options: topology.options ?? {},
    timeoutsMs: system.timing.timeouts?.(topology) ?? {},
    notes: [
      ...(scenario.title === scenario.name ? [] : [`${scenario.title}.`]),
      ...(lagMs === null
        ? []
        : [
            `its copy is asynchronous, with a lag of ${Math.round(lagMs)} ms (p95). A disaster can lose the writes of that time.`,
          ]),
      ...outcomes
        .filter(({ verdict }) => (verdict.rate ?? rate) !== rate)
        .map(({ verdict }) => `seed ${verdict.seed} failed at ${verdict.rate} writes a second.`),
      ...((isOwn ? facts?.warnings : facts?.notes) ?? []),
    ],
    samples: outcomes.map(({ verdict, folder }) => sampleOf(verdict, folder)),
  };
}

/** Drawing the chart takes a second or more, so `isDrawn` is false after Ctrl-C. */
async function writeReports(
  comparison: SystemComparison,
  folder: string,
  isDrawn: boolean,
): Promise<void> {
  const write = (name: string, text: string): void => {
    try {
      writeFileSync(join(folder, name), text);
    } catch (cause: unknown) {
      const hint = `The figures are in ${join(folder, COMPARE_FILES.json)}.`;
      throw new HarnessError("RUN_FOLDER", `cannot write ${name}: ${String(cause)}`, {
        hint,
        cause,
      });
    }
  };
  writeDocument(join(folder, COMPARE_FILES.json), comparison);
  write(COMPARE_FILES.table, renderCompareMarkdown(comparison));
  if (!isDrawn) return;
  const { renderCompareChart, renderComparePage } = await import(
    "../../../reports/compare/page.ts"
  );
  write(COMPARE_FILES.chart, renderCompareChart(comparison));
  write(COMPARE_FILES.page, renderComparePage(comparison));
}

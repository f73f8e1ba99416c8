/** Runs the same fault against several systems, and writes the comparison. */

import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import { factsOfMachine } from "../../../harness/record/origin.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import type { Contender } from "../../../harness/rig/definition.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { isModulePath } from "../../../harness/support/user-module.ts";
import {
  bedFor,
  bedsOf,
  hasCapability,
  loadSystem,
  SYSTEMS,
  systemOf,
} from "../../../harness/systems/registry.ts";
import { requireGuestBed } from "../../../harness/systems/vm/guests/registry.ts";
import {
  type ComparedSystem,
  type SystemComparison,
  sampleOf,
} from "../../../reports/compare/comparison.ts";
import { renderCompareMarkdown } from "../../../reports/compare/text.ts";
import { span } from "../../faults/fault.ts";
import { faultOf } from "../../faults/registry.ts";
import type { BedName } from "../../plan/choices.ts";
import { planRun } from "../../plan/plan.ts";
import { didYouMean } from "../../plan/problems.ts";
import { type Scenario, scenarioFrom } from "../../plan/scenario.ts";
import { parseSites } from "../../plan/sites.ts";
import type { RunOutcome } from "../../run/run.ts";
import { planRunner } from "../batch/plan-runs.ts";
import type { Place } from "../batch/types.ts";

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

/** The systems take turns, so that a change in the machine's speed affects all alike. */
export async function runComparison(
  names: readonly string[],
  request: CompareRequest,
  place: Place,
): Promise<{ readonly comparison: SystemComparison; readonly folder: string }> {
  const { fault, on, bed, runs, seed, commit, onProgress } = request;
  const entrants = await entrantsOf(names, request, place);
  const root = resolve(place.cwd, request.out);
  const folder = createRunFolder({
    root,
    group: "compare",
    startedAt: new Date(),
    scenario: fault,
    seed,
  }).path;
  const rows = entrants.map((entrant) => ({ entrant, outcomes: [] as RunOutcome[] }));
  const turns = Array.from({ length: runs }, () => rows).flat();
  const periods = entrants.map(
    ({ scenario }) => planRun(scenario, { seed, bed }).workload.probePeriodMs,
  );
  // Latency and lost writes depend on the rate, so all systems get the slowest one's.
  const probePeriodMs = Math.max(...periods);
  const runPlan = planRunner(request, place);
  for (const [index, { entrant, outcomes }] of turns.entries()) {
    // A simulated run may never yield to the event loop, which delivers Ctrl-C.
    await setImmediate();
    if (place.signal.aborted) break;
    const own = planRun(entrant.scenario, { seed: seed + outcomes.length, bed });
    const plan = { ...own, workload: { ...own.workload, probePeriodMs } };
    onProgress(`run ${index + 1} of ${turns.length}: ${entrant.name}, seed ${plan.seed}`);
    const adapter = entrant.file === undefined ? "" : ` --system ${quoted(entrant.file)}`;
    const { guest = "" } = plan.topology;
    const files = isModulePath(guest) ? ` --guest ${quoted(guest)}` : adapter;
    const outcome = await runPlan(plan, {
      replayOf: (record) => `${FAULTLINE} replay ${quoted(shortPath(record, place.cwd))}${files}`,
      onProgress: () => undefined,
    });
    if (!outcome.isInterrupted) outcomes.push(outcome);
  }
  const comparison: SystemComparison = {
    schema: 1,
    fault,
    on,
    bed,
    commit,
    ...(request.for === undefined ? {} : { forMs: request.for }),
    rttMs: 2 * parseSites(request).linkDelayMs,
    writesPerSecond: 1_000 / probePeriodMs,
    environment: factsOfMachine(),
    systems: rows.map(({ entrant, outcomes }) => resultOf(entrant, outcomes, request)),
  };
  await writeReports(comparison, folder, !place.signal.aborted);
  return { comparison, folder };
}

function resultOf(
  { name, scenario }: Entrant,
  outcomes: readonly RunOutcome[],
  { seed, bed, commit, fault }: CompareRequest,
): ComparedSystem {
  const { topology } = planRun(scenario, { seed, bed });
  const system = systemOf(topology);
  const facts = outcomes.find(({ verdict }) => verdict.broken === null)?.verdict.system;
  const isOwn = system.capabilities.includes("vm");
  return {
    name,
    hasOwnFault: !scenario.steps.some((step) => "fault" in step && step.fault === fault),
    version: isOwn
      ? `Faultline ${commit.replace(/(?<=^\w{7})\w{33}/, "")}`
      : (facts?.version ?? "version unknown"),
    options: topology.options ?? {},
    timeoutsMs: system.timing.timeouts?.(topology) ?? {},
    notes: [
      ...(scenario.title === scenario.name ? [] : [`${scenario.title}.`]),
      ...(isOwn ? [] : (facts?.notes ?? [])),
    ],
    samples: outcomes.map(({ verdict, folder }) => sampleOf(verdict, folder)),
  };
}

/** Drawing takes a second or more, which an interrupted command does not have. */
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

interface Conditions {
  readonly fault: string;
  readonly on: string;
  /** Milliseconds until the fault is healed. Default: it lasts. */
  readonly for?: number;
  readonly bed: BedName;
  /** What the systems with a VM run, as `loadGuest` returned it. */
  readonly guest?: string | undefined;
  readonly rtt?: string;
  readonly distance?: string;
  /** Values by `<system>.<option>`. */
  readonly option?: Readonly<Record<string, string>>;
}

interface Entrant {
  readonly name: string;
  /** An adapter file, which a replay has to name. */
  readonly file: string | undefined;
  readonly scenario: Scenario;
}

interface Offer {
  readonly name: string;
  readonly system: string;
  readonly contender: Contender;
}

/** Checks every argument and installed server, so that no mistake costs a finished run. */
async function entrantsOf(
  names: readonly string[],
  conditions: Conditions,
  { cwd, env }: Place,
): Promise<readonly Entrant[]> {
  const entrants: Entrant[] = [];
  for (const given of names) {
    const offer = await offerOf(given, cwd);
    const { name } = offer;
    const system = systemOf(offer);
    if (entrants.some((it) => it.name === name))
      throw new UsageError(`${name} is named twice`, "Name each system once.");
    if (!bedsOf(system).includes(bedFor(offer, conditions.bed))) {
      throw new UsageError(
        `${name} does not run in bed ${conditions.bed}`,
        `Use --bed ${bedsOf(system).join(" or --bed ")}.`,
      );
    }
    const scenario = scenarioOf(offer, conditions);
    requireGuestBed(scenario, conditions.bed);
    await system.servers?.installed?.(env);
    entrants.push({ name, scenario, file: isModulePath(given) ? given : undefined });
  }
  if (
    conditions.guest !== undefined &&
    !entrants.some(({ scenario }) => hasCapability(scenario, "vm"))
  ) {
    throw new UsageError("--guest needs a system with a VM", "Compare level2 or level3 too.");
  }
  for (const key of Object.keys(conditions.option ?? {})) {
    if (entrants.some(({ name }) => key.startsWith(`${name}.`))) continue;
    throw new UsageError(
      `--option ${key} names none of the compared systems`,
      "Example: --option etcd.electionMs=500",
    );
  }
  return entrants;
}

async function offerOf(given: string, cwd: string): Promise<Offer> {
  const isFile = isModulePath(given);
  const systems = isFile ? [await loadSystem(given, cwd)] : SYSTEMS.map(({ name }) => name);
  const offers = systems.flatMap((system) =>
    Object.entries(systemOf({ system }).contenders ?? {}).map(([name, contender]) => ({
      name,
      system,
      contender,
    })),
  );
  const found = offers.find(({ name }) => isFile || name === given);
  if (found !== undefined) return found;
  const names = offers.map(({ name }) => name);
  throw new UsageError(
    `cannot compare "${given}"${didYouMean(given, names)}`,
    `Use ${names.join(", ")} or the path of an adapter file.`,
  );
}

function scenarioOf({ name, system, contender }: Offer, conditions: Conditions): Scenario {
  const { fault, on, for: forMs, rtt, distance, option = {} } = conditions;
  const { targets = { on }, fields: own = {} } = faultOf(fault) ?? {};
  const [aimed = "on"] = Object.keys(targets);
  // Required durations other than `forMs` have no flag here.
  const spans = Object.keys(own).filter((field) => own[field] === span && field !== "forMs");
  const target = { [aimed]: on, ...Object.fromEntries(spans.map((field) => [field, 0])) };
  // A random start keeps the fault from always falling at the same point between two heartbeats.
  const fields = contender({
    atMs: { from: 0, to: 500 },
    fault,
    ...target,
    ...(forMs === undefined ? {} : { forMs }),
  });
  const options = Object.entries(option).flatMap(([key, value]) =>
    key.startsWith(`${name}.`) ? [[key.slice(name.length + 1), value] as const] : [],
  );
  try {
    return scenarioFrom(`compare/${name}`, {
      system,
      guest: hasCapability({ system }, "vm") ? conditions.guest : undefined,
      workload: "probe",
      ...fields,
      options: { ...(fields["options"] as object), ...Object.fromEntries(options) },
      topology: { preferred: "a", rtt, distance, ...(fields["topology"] as object) },
    });
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    const why = error.message
      .replaceAll(/^(steps\S*\.|topology\.)/gm, "--")
      .replace("--forMs", "--for");
    throw new UsageError(`${name}: ${why}`, "See docs/reference/compare.md.");
  }
}

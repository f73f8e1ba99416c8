/**
 * Validates the arguments of `run` and `sim` and loads what they name, before anything starts.
 * `readRequest` returns what run-scenarios.ts then runs.
 */

import { basename, resolve } from "node:path";
import { roundTripsOf, surveySites } from "../../../harness/bed/ssh/survey.ts";
import { isComposeGuest } from "../../../harness/guests/compose/read/name.ts";
import { loadGuest } from "../../../harness/guests/registry.ts";
import {
  isSimulated,
  usesChildProcesses,
  usesContainers,
  usesServices,
} from "../../../harness/record/beds.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import type { SystemFlags } from "../../../harness/rig/definition.ts";
import { CLUSTER_CORES, coreSets } from "../../../harness/support/core-sets.ts";
import { nearestFolder } from "../../../harness/support/nearest-folder.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { expandSystemFlags, loadSystem, systemOf } from "../../../harness/systems/registry.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import type { SkippedScenario } from "../../../reports/ci/summary.ts";
import { cellsOf, columnsIn } from "../../plan/cells.ts";
import { readDataFile } from "../../plan/data-file.ts";
import { parsePlan } from "../../plan/plan.ts";
import { bedWith } from "../../plan/real-sites.ts";
import { givenIn, isBesidePlan, type RunSettings, wordsOf } from "../../plan/settings.ts";
import { type Baseline, rateOfBaseline } from "./baseline.ts";
import { hasSeveralCells, prepareCells } from "./experiment.ts";
import { loadSelection, type Selection } from "./plan-batch.ts";
import type { ReportOptions } from "./reporters.ts";
import { loadRequestFolder, NAME_ONE_FILE } from "./request-folder.ts";
import { canBePinned } from "./run-batch.ts";
import { NotRunnable, type RunsAsked, type ScenarioRuns } from "./scenario-runs.ts";
import { allScenarios, expandPattern } from "./select.ts";
import { skipOfError } from "./skipped-cells.ts";
import { readBaseline } from "./summary-file.ts";
import type { Place, SeedRange } from "./types.ts";

/** The settings of each run, and the flags that select, place and report the runs. */
export interface RunFlags extends RunSettings, ReportOptions {
  /** Default: `run`. */
  readonly command?: "run" | "sim";
  readonly all?: boolean;
  /** Each as `name=values`. */
  readonly vary?: readonly string[] | undefined;
  /** The columns of a compose file's table, with commas between them. Default: all. */
  readonly columns?: string | undefined;
  readonly seed?: number | undefined;
  readonly seeds?: SeedRange | undefined;
  /** Runs of a batch at once; undefined: as many as the cores allow. */
  readonly jobs?: number | undefined;
  readonly plan?: string | undefined;
  readonly keepCluster?: boolean;
  /** Milliseconds after which no seed starts. */
  readonly timeLimit?: number | undefined;
  readonly resume?: boolean;
  /**
   * False ends a campaign at the first seed that does not pass. By default only a search on a
   * server ends early, at its first failure.
   */
  readonly keepGoing?: boolean;
  /** Every coverage point (a counted rare branch) must be reached, however few seeds there are. */
  readonly requireMarks?: boolean;
  readonly queue?: string | true | undefined;
}

export interface RunRequest extends Selection {
  /** One scenario was named, so the output is that scenario's and not the summary table. */
  readonly isSingle: boolean;
  /** Every scenario is a cell: one generated for a compose file, with one fault on one service. */
  readonly isTable: boolean;
  /** The arguments, as they were typed. */
  readonly named: readonly string[];
  readonly commit: string;
  readonly baseline: Baseline | null;
  readonly options: RunFlags;
}

/** A campaign runs one scenario's seeds in order, and keeps only counts of those that pass. */
export function isCampaign({ command, timeLimit, resume }: RunFlags): boolean {
  return command === "sim" || timeLimit !== undefined || resume === true;
}

/** @throws UsageError, HarnessError BAD_SCENARIO */
export async function readRequest(
  patterns: readonly string[],
  typed: RunFlags,
  place: Place & { readonly packageRoot: string },
): Promise<RunRequest> {
  const flags = expandSystemFlags(typed);
  const system =
    flags.system === undefined ? undefined : await loadSystem(flags.system, place.cwd, place.env);
  const files = await loadRequestFolder(flags.workload, place.cwd);
  if (files !== undefined) refuseBesideFolder(flags);
  const options = {
    ...flags,
    system,
    workload: await loadWorkload(files?.[0] ?? flags.workload, place.cwd),
    guest: await loadGuest(flags.guest, place.cwd),
  };
  const cells = [...cellsOf(system).keys()];
  const chosen = patterns.flatMap((pattern) => expandPattern(pattern, place.cwd, cells));
  if (options.all === true) chosen.push(...allScenarios(options.system));
  const names = inColumns(chosen.length === 0 ? cells : chosen, options);
  const isTable = names.every((name) => cells.includes(name));
  const [name] = names;
  if (name === undefined) {
    throw new UsageError(
      "name a scenario, or use --all",
      options.system === undefined
        ? "Example: faultline run level2/kill-active"
        : "Example: faultline run any/kill-primary --system etcd",
    );
  }
  if (options.plan !== undefined && options.vary !== undefined)
    throw new UsageError("--plan holds the values of one run already", "Leave --vary out.");
  const isExperiment =
    names.length === 1 && (files !== undefined || hasSeveralCells({ ...options, name }, place));
  if (isExperiment) refuseInExperiment(options);
  const isOne = names.length === 1 && !isExperiment;
  const isSingle = isCampaign(options)
    ? isOne
    : isOne && name === patterns[0] && options.shard === undefined;
  if (isCampaign(options)) refuseInCampaign(options, isSingle);
  refuseConflicts(options, isSingle);
  refuseBesideSsh(options);
  const commit = commitOf(place.packageRoot);
  const isSimulating = options.command === "sim" && "sim" in systemOf(options).start;
  const bed = bedWith(options.ssh, options.bed) ?? (isSimulating ? "sim" : undefined);
  const words = isTable ? { typed: typedWords(typed, flags) } : {};
  const file = options.baseline;
  const baseline = file === undefined ? null : readBaseline(file, place.cwd);
  const loads = loadsOf(files, baseline);
  const settings = { ...options, ...words, ...loads, bed, commit, isLean: isCampaign(options) };
  const asked = { ...settings, ...applicationOptionsOfPlan(options, place) };
  const selection = await select(names, asked, { isSingle, isTable, isExperiment }, place);
  return { ...selection, isSingle, isTable, named: patterns, commit, baseline, options };
}

function loadsOf(
  files: readonly string[] | undefined,
  baseline: Baseline | null,
): Pick<RunsAsked, "baselineRate" | "requestFiles"> {
  const requestFiles = files?.map((workload) => ({
    workload,
    baselineRate: rateOfBaseline(baseline, basename(workload)),
  }));
  return { baselineRate: rateOfBaseline(baseline), requestFiles };
}

/** A scenario may need the site or the services that its plan gives an application. */
function applicationOptionsOfPlan({ plan, guest }: RunFlags, { cwd }: Place): Partial<RunFlags> {
  if (plan === undefined || !isComposeGuest(guest ?? "")) return {};
  const { options = {} } = parsePlan(readDataFile(resolve(cwd, plan)), plan).topology;
  const texts = Object.entries(options).map(([name, value]) => [name, String(value)] as const);
  return { option: Object.fromEntries(texts) };
}

/** Applies `--columns`. @throws UsageError */
function inColumns(names: readonly string[], { columns, system }: RunFlags): readonly string[] {
  if (columns === undefined) return names;
  const wanted = columnsIn(columns);
  const cells = cellsOf(system);
  if (cells.size === 0 || names.some((name) => !cells.has(name))) {
    const hint = "Example: faultline run --system ./compose.yml --columns quick";
    throw new UsageError("--columns is for the table of a compose file", hint);
  }
  const kept = names.filter((name) => wanted.some((fault) => fault === cells.get(name)?.fault));
  if (kept.length > 0) return kept;
  throw new UsageError(`no cell is left in the columns ${columns}`, "Leave --columns out.");
}

/** Skips the cells that need disks which this machine lacks. Any other refusal holds for every cell. */
function loadCells(
  names: readonly string[],
  prepare: (name: string) => readonly ScenarioRuns[],
): Selection {
  const scenarios: ScenarioRuns[] = [];
  const skipped: SkippedScenario[] = [];
  for (const name of [...new Set(names)].sort()) {
    try {
      scenarios.push(...prepare(name));
    } catch (error: unknown) {
      const skip = error instanceof NotRunnable ? skipOfError(error.refusal) : null;
      if (skip === null) throw error;
      skipped.push({ scenario: name, ...skip });
    }
  }
  return { scenarios, skipped };
}

/** The sites of `--ssh` are measured last, so that a mistake on the command line logs in nowhere. */
async function select(
  names: readonly string[],
  settings: RunFlags & Omit<RunsAsked, "name">,
  kind: Readonly<Record<"isSingle" | "isTable" | "isExperiment", boolean>>,
  place: Place,
): Promise<Selection> {
  const { isSingle, isTable } = kind;
  const prepare = (name: string): readonly ScenarioRuns[] =>
    prepareCells({ ...settings, name }, place);
  const loadMany = (): Selection =>
    isTable ? loadCells(names, prepare) : loadSelection(names, settings, place);
  const selection =
    isSingle || kind.isExperiment ? { scenarios: names.flatMap(prepare), skipped: [] } : loadMany();
  for (const scenario of selection.scenarios) {
    if (isSingle) refuseJobs(scenario, settings);
    else if (isTable) refuseStacks(settings);
    refuseOutsideLocal(scenario, settings);
  }
  const { ssh, out, roundTrips } = settings;
  if (ssh === undefined || roundTrips !== undefined || selection.scenarios.length === 0)
    return selection;
  const localDir = nearestFolder(resolve(place.cwd, out));
  const survey = await surveySites(ssh, "links", { ...place, localDir });
  return select(names, { ...settings, roundTrips: roundTripsOf(survey) }, kind, place);
}

function refuseBesideSsh({
  ssh,
  command,
  queue,
  jobs = 1,
  hostCommand,
  keepCluster,
}: RunFlags): void {
  const others = {
    sim: command === "sim",
    "--queue": queue !== undefined,
    "--jobs": jobs > 1,
    "--host-command": hostCommand !== undefined,
    "--keep-cluster": keepCluster === true,
  };
  const [other] = Object.entries(others).find(([, isGiven]) => isGiven) ?? [];
  if (ssh === undefined || other === undefined) return;
  throw new UsageError(
    `--ssh cannot be combined with ${other}`,
    "Your sites run one cluster of Faultline's own hosts at a time, and remove it afterwards.",
  );
}

/**
 * The settings as words for a replay command. Paths stay as typed, and shorthand flags are not
 * expanded into options.
 */
function typedWords(typed: RunFlags & SystemFlags, { system }: RunFlags): readonly string[] {
  const sites = (typed.site ?? []).flatMap((site) => ["--site", site]);
  return [...givenIn({ ...typed, system }).flatMap(wordsOf), ...sites];
}

function refuseBesideFolder(flags: RunFlags): void {
  if (!isCampaign(flags) && flags.keepCluster !== true && flags.plan === undefined) return;
  throw new UsageError(
    "sim, --time-limit, --resume, --keep-cluster and --plan take no folder of requests",
    NAME_ONE_FILE,
  );
}

function refuseInExperiment(options: RunFlags): void {
  if (!isCampaign(options) && options.keepCluster !== true) return;
  throw new UsageError(
    "sim, --time-limit, --resume and --keep-cluster take one value of each varied setting",
    "Choose one with --vary <name>=<value>, or run all cells with `faultline run --runs <n>`.",
  );
}

function refuseInCampaign(options: RunFlags, isSingle: boolean): void {
  const { command, seed, plan, keepCluster, baseline, seeds, timeLimit } = options;
  const cause = command === "sim" ? "sim" : timeLimit === undefined ? "--resume" : "--time-limit";
  if (!isSingle)
    throw new UsageError(`${cause} needs a single scenario`, "Name one, such as swarm/everything.");
  if (seeds === undefined && timeLimit === undefined)
    throw new UsageError(
      `${cause} needs --seeds, --runs or --time-limit`,
      "Example: --seeds 1..500",
    );
  const others = {
    "--seed": seed,
    "--plan": plan,
    "--keep-cluster": keepCluster || undefined,
    "--baseline": baseline,
  };
  const [flag] = Object.entries(others).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`${cause} cannot be combined with ${flag}`, "Give one of them.");
}

function refuseConflicts(options: RunFlags, isSingle: boolean): void {
  const { seed, seeds, plan, bootMs } = options;
  if (!isSingle && (plan !== undefined || options.keepCluster)) {
    throw new UsageError(
      "--plan and --keep-cluster need a single scenario",
      "Name one, without --shard.",
    );
  }
  if (seeds !== undefined && (seed !== undefined || plan !== undefined)) {
    throw new UsageError("--seeds cannot be combined with --seed or --plan", "Give one of them.");
  }
  const held = givenIn({ ...options, bootMs: bootMs || undefined, option: undefined }).find(
    (setting) => !isBesidePlan(setting) && setting.gate === undefined,
  );
  if (plan !== undefined && held !== undefined) {
    const [flag] = wordsOf(held);
    throw new UsageError(
      `--plan holds the value of ${flag} already`,
      `Leave ${flag} out, or change the plan file.`,
    );
  }
}

function refuseOutsideLocal(
  { bed }: ScenarioRuns,
  { hostCommand, keepCluster, seeds }: RunFlags,
): void {
  const isHere = usesChildProcesses(bed) || usesServices(bed);
  const isKeptAway = keepCluster && !usesContainers(bed);
  if (!isHere && (hostCommand !== undefined || isKeptAway)) {
    throw new UsageError(
      "--host-command and --keep-cluster are for real processes",
      "Add --bed local, or leave them out.",
    );
  }
  if (keepCluster && seeds !== undefined) {
    throw new UsageError("--keep-cluster cannot be combined with --seeds", "Give one of them.");
  }
}

function refuseJobs(scenario: ScenarioRuns, { jobs, seeds, timeLimit }: RunFlags): void {
  if (jobs === undefined) return;
  if (seeds === undefined && timeLimit === undefined)
    throw new UsageError("--jobs is for many runs", "Add --seeds, or leave it out.");
  if (isSimulated(scenario.bed) || usesContainers(scenario.bed) || jobs === 1) return;
  if (!canBePinned(scenario))
    throw new UsageError("the runs of this scenario go one at a time", "Leave --jobs out.");
  const most = Math.max(1, coreSets(jobs).length);
  if (most >= jobs) return;
  throw new UsageError(
    `--jobs ${jobs} needs ${jobs * CLUSTER_CORES.min} cores, ${jobs} GiB of memory and taskset`,
    `Use --jobs ${most}: clusters that share cores would distort each other's timings.`,
  );
}

function refuseStacks(options: RunFlags): void {
  const { jobs = 1 } = options;
  const conflict = systemOf(options).stack?.copies?.conflict ?? null;
  if (jobs === 1 || conflict === null) return;
  throw new UsageError(
    `two copies of these services cannot run at once: ${conflict}`,
    "Leave --jobs out.",
  );
}

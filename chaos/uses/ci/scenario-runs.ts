/**
 * Binds one scenario to the options of a command line. `prepareRuns` checks that they fit and
 * returns `planFor`, which makes every random choice from a seed, and `run`, which runs such a
 * plan. A profile (`swarm/<name>`) generates random plans in place of a scenario. The test bed is
 * where a plan runs: the simulator, local processes or containers. A cell is a generated scenario
 * with one fault on one service of a compose file.
 */

import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { RoundTrips } from "../../../harness/bed/ssh/survey.ts";
import { isNative } from "../../../harness/guests/guest.ts";
import { guestOf, requireGuestBed } from "../../../harness/guests/registry.ts";
import {
  isSimulated,
  usesChildProcesses,
  usesContainers,
  usesRealSites,
  usesServices,
} from "../../../harness/record/beds.ts";
import { cellOf, usesDisks } from "../../../harness/record/cells.ts";
import type { SystemDefinition } from "../../../harness/rig/definition.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { bedFor, SYSTEMS, systemOf } from "../../../harness/systems/registry.ts";
import {
  applyGates,
  applyToRandomPlan,
  onGuest,
  onSystem,
  withoutBuiltInLimit,
  withoutNativeLimit,
} from "../../plan/apply-settings.ts";
import { type Edit, loadScenario, scenarioNames } from "../../plan/catalogue.ts";
import { cellScenario, partsOfCell } from "../../plan/cells.ts";
import type { BedName } from "../../plan/choices.ts";
import { withFailovers } from "../../plan/failovers.ts";
import { UnfitWorkload } from "../../plan/load.ts";
import { type Plan, planRun } from "../../plan/plan.ts";
import { rateOf, withGuestRate, withOpenRate } from "../../plan/rate.ts";
import { onSites, requireRunnableOnSites } from "../../plan/real-sites.ts";
import { type Scenario, scenarioFrom } from "../../plan/scenario.ts";
import { fieldsOf, givenIn, isBesidePlan, type RunSettings, wordsOf } from "../../plan/settings.ts";
import { type Level, parseSystem, type SystemChoice } from "../../plan/system.ts";
import { plansOfCell } from "../../plan/vary/cell-plans.ts";
import { type Cell, wordsOfCell } from "../../plan/vary/grid.ts";
import { planSwarm, profileNamed } from "../../random/draw-plan.ts";
import { randomScenarioFor } from "../../random/system-plan.ts";
import { requireDevices } from "../../run/beds.ts";
import type { RunOptions, RunOutcome } from "../../run/run.ts";
import type { OnProgress } from "../../run/session.ts";
import { repeatAfterLateJobs } from "./late-jobs.ts";
import { pastedCommand } from "./pasted-command.ts";
import { type PlanRunsAsked, planRunner, type Shared } from "./plan-runs.ts";
import { namedAfterFile } from "./request-folder.ts";
import type { Place } from "./types.ts";

/**
 * Plain data, which can be sent to a worker thread. `system`, `guest` and `workload` hold the names
 * that their loaders returned.
 */
export interface RunsAsked extends RunSettings, PlanRunsAsked {
  /** A built-in scenario, a random profile or a file path. */
  readonly name: string;
  /** The file of `--plan`, which replaces the plan that the seed gives. */
  readonly plan?: string | undefined;
  /** In bed `sim`, records only the runs that do not pass, by running them again. */
  readonly isLean?: boolean;
  /** If set, a queue's workers do the runs, so this machine's prerequisites are not checked. */
  readonly queue?: string | true | undefined;
  /** The rate of requests in the run of `--baseline`. It applies unless another is given. */
  readonly baselineRate?: number | undefined;
  /** Of the sites of `--ssh`, once they are measured. */
  readonly roundTrips?: RoundTrips | undefined;
  /** The flags of the settings, as the user typed them. */
  readonly typed?: readonly string[];
  /** Each `--vary`, as `name=values`. experiment.ts turns them into cells. */
  readonly vary?: readonly string[] | undefined;
  /** The values of one cell of the scenario's experiment. */
  readonly cell?: Cell;
  /** If `--workload` is a folder: the settings of each file. experiment.ts applies them. */
  readonly requestFiles?: readonly Pick<RunsAsked, "workload" | "baselineRate">[] | undefined;
}

export interface ScenarioRuns {
  /** Name of the scenario, or of the profile that draws the plans. */
  readonly name: string;
  /** For a cell of an experiment: the name without its values. */
  readonly scenario?: string;
  readonly title: string;
  readonly asked: RunsAsked;
  readonly bed: BedName;
  /** The scenarios that try the parts of its fault singly, by part. Only `replace` cells have any. */
  parts?(): ReadonlyMap<string, ScenarioRuns>;
  planFor(seed: number): Plan;
  /** Rejects with HarnessError RUN_FOLDER; anything else becomes a verdict. */
  run(
    plan: Plan,
    onProgress: OnProgress,
    how?: Pick<RunOptions, "keep"> & Shared,
  ): Promise<RunOutcome>;
}

/** The scenario is valid, but not for the chosen bed or level. A batch skips it. */
export class NotRunnable extends UsageError {
  readonly scenario: string;
  /** The harness's own refusal, if that is the reason. */
  readonly refusal: HarnessError | undefined;

  constructor(scenario: string, message: string, hint: string, refusal?: HarnessError) {
    super(message, hint);
    this.scenario = scenario;
    this.refusal = refusal;
  }
}

/** @throws UsageError, HarnessError BAD_SCENARIO */
export function prepareRuns(asked: RunsAsked, place: Place): ScenarioRuns {
  const { cwd } = place;
  const load = (own: RunsAsked, edit?: Edit): Plans => plansOf(own, cwd, edit);
  const written = asked.cell === undefined ? load(asked) : plansOfCell(asked, asked.cell, load);
  refuseUnfitWorkload(written);
  const named = asked.requestFiles ? namedAfterFile(written, asked.workload ?? "") : written;
  const plans = repeated(fittedToSites(named, asked), asked);
  if (asked.queue === undefined && !isSimulated(plans.bed))
    refuseWithoutDevices(plans.planFor(1), place);
  const isBuiltIn = scenarioNames().includes(asked.name);
  const runPlan = planRunner(asked, place);
  return {
    asked,
    ...plans,
    planFor(seed) {
      const plan = applyGates(plans.planFor(seed), asked);
      return isBuiltIn ? withoutNativeLimit(withoutBuiltInLimit(plan)) : plan;
    },
    parts: () =>
      new Map(
        [...partsOfCell(asked.name)].map(([part, name]) => [
          part,
          prepareRuns({ ...asked, name }, place),
        ]),
      ),
    run: (plan, onProgress, how) => {
      const replayOf = (folder: string, performed: Plan): string =>
        replayCommand(asked, performed, folder, cwd);
      const run = (isRecorded: boolean): Promise<RunOutcome> =>
        runPlan(plan, { ...how, isRecorded, replayOf, onProgress });
      if (asked.isLean === true && isSimulated(plan.bed)) return runLean(run);
      return repeatAfterLateJobs(() => run(true), onProgress, how?.spare);
    },
  };
}

/** @throws NotRunnable */
function repeated(plans: Plans, { failovers }: RunsAsked): Plans {
  if (failovers === undefined) return plans;
  const planFor = (seed: number): Plan => withFailovers(plans.planFor(seed), failovers);
  orNotRunnable(plans.name, () => planFor(1));
  return { ...plans, planFor };
}

/** @throws NotRunnable */
function fittedToSites(plans: Plans, { ssh, roundTrips }: RunsAsked): Plans {
  if (ssh === undefined) return plans;
  const planFor = (seed: number): Plan =>
    roundTrips === undefined ? plans.planFor(seed) : onSites(plans.planFor(seed), roundTrips);
  orNotRunnable(plans.name, () => requireRunnableOnSites(planFor(1), ssh));
  return { ...plans, planFor };
}

function refuseUnfitWorkload({ name, planFor }: Pick<ScenarioRuns, "name" | "planFor">): void {
  try {
    planFor(1);
  } catch (error: unknown) {
    if (!(error instanceof UnfitWorkload)) throw error;
    throw new NotRunnable(name, `${name}: ${error.message}`, error.hint);
  }
}

/** @throws NotRunnable */
export function refuseWithoutDevices(plan: Plan, { env }: Place): void {
  orNotRunnable(plan.scenario, () => requireDevices(plan, env));
}

/** Turns a refusal of the harness into a reason to skip the scenario. */
function orNotRunnable<Value>(name: string, act: () => Value): Value {
  try {
    return act();
  } catch (error: unknown) {
    if (!(error instanceof HarnessError)) throw error;
    throw new NotRunnable(name, `${name}: ${error.message}`, error.hint, error);
  }
}

/**
 * Runs without writing a record, and again with one if the run does not pass. A simulated seed
 * repeats exactly, so if the two runs differ, neither result can be trusted.
 */
async function runLean(run: (isRecorded: boolean) => Promise<RunOutcome>): Promise<RunOutcome> {
  const first = await run(false);
  if (first.verdict.verdict === "pass" || first.isInterrupted) return first;
  const second = await run(true);
  if (second.isInterrupted || isDeepStrictEqual(first.verdict.checks, second.verdict.checks)) {
    return second;
  }
  const message = "the same seed came to two verdicts in one process";
  const broken = { code: "INTERNAL", message, hint: "Please report it, with the seed and commit." };
  return { ...second, verdict: { ...second.verdict, verdict: "broken", broken } };
}

type Plans = Pick<ScenarioRuns, "name" | "title" | "bed" | "planFor">;

/** A scenario's plans, or those that a profile draws. */
function plansOf(asked: RunsAsked, cwd: string, edit?: Edit): Plans {
  const { name, level, workload, bootMs = 0 } = asked;
  const choice = { system: asked.system, options: asked.option, guest: asked.guest };
  const profile = profileNamed(name);
  const system = SYSTEMS.find(
    (system) => name === `swarm/${system.name}` && system.random?.scenario !== undefined,
  );
  if (system !== undefined || (profile !== null && systemOf(choice).servers === undefined))
    return builtInProfile(asked, system);
  const scenario =
    profile === null ? scenarioFor(name, choice, cwd, edit) : randomScenarioFor(profile, choice, 1);
  const bed = bedOf(scenario, asked.bed);
  refuseLevel(scenario, level);
  const options = {
    bed,
    bootDelayMs: bootMs,
    load: fieldsOf(asked, "load"),
    ...(level === undefined || level === 1 ? {} : { level }),
    ...(workload === undefined ? {} : { workload }),
  };
  const scenarioOf = (seed: number): Scenario =>
    profile === null ? scenario : randomScenarioFor(profile, choice, seed);
  return {
    name: scenario.name,
    title: scenario.title,
    bed,
    planFor(seed) {
      const planned = planRun(scenarioOf(seed), { seed, ...options });
      const isOpen = usesServices(bed) && asked.deadline === undefined && !scenario.setsDeadline;
      const plan = isOpen ? { ...planned, isDeadlineOpen: true } : planned;
      const isGiven = (asked.rate ?? scenario.load.rate) !== undefined;
      const hasDisks = usesDisks(cellOf(plan)?.fault);
      return isGiven ? plan : withOpenRate(plan, hasDisks ? undefined : asked.baselineRate);
    },
  };
}

/** Random plans for Faultline's own hosts. The seed also picks the cluster's configuration. */
function builtInProfile(asked: RunsAsked, named: SystemDefinition | undefined): Plans {
  const { name, level, guest, bootMs = 0 } = asked;
  const { beds } = guestOf({ guest });
  const bed = asked.bed ?? beds.find(isSimulated) ?? beds[0] ?? "local";
  const profile = profileNamed(name);
  const ofLevel = SYSTEMS.find(
    (system) => profile === "native" && level === 1 && system.level === level,
  );
  const system = asked.system === undefined ? (named ?? ofLevel ?? systemOf({})) : systemOf(asked);
  const isOwn = system.random?.scenario !== undefined;
  if (
    isOwn
      ? profile !== "everything" && profile !== "native" && named !== system
      : named !== undefined
  ) {
    const hint = `Use swarm/everything --system ${system.name}.`;
    throw new UsageError(`${system.name} has no profile ${name}`, hint);
  }
  if (asked.option !== undefined && !isNative(guestOf({ guest }))) {
    throw new UsageError("a profile draws the cluster's options itself", "Leave --option out.");
  }
  if (bootMs !== 0) {
    throw new UsageError("a profile draws the boot delay itself", "Leave --boot-ms out.");
  }
  refuseLevel({ name, level: 2, system: system.name }, level);
  requireGuestBed({ guest }, bed);
  if (!(bed in system.start)) {
    const hint = `Use --bed ${Object.keys(system.start).join(" or --bed ")}.`;
    throw new UsageError(`${system.name} does not run in bed ${bed}`, hint);
  }
  const draw = (seed: number): Plan => {
    if (profile !== null && !isOwn)
      return planSwarm(profile, { seed, bed, level: level === 3 ? 3 : 2 });
    const drawn = system.random?.[profile === "native" ? "nativeScenario" : "scenario"]?.(seed);
    const fields = { system: system.name, level, swarm: true, ...drawn };
    return planRun(scenarioFrom(name, fields), { seed, bed });
  };
  const planFor = (seed: number): Plan => {
    const plan = applyToRandomPlan(draw(seed), asked);
    return asked.rate === undefined ? withGuestRate(plan) : plan;
  };
  return { name, title: "Random faults", bed, planFor };
}

function scenarioFor(name: string, choice: SystemChoice, cwd: string, edit?: Edit): Scenario {
  const { system, options, guest } = choice;
  const cell = guest === undefined ? cellScenario(name, choice) : null;
  if (cell !== null) return cell;
  const nameOrPath = /\.(ya?ml|json)$/.test(name) ? resolve(cwd, name) : name;
  const scenario = loadScenario(nameOrPath, system, options, guest, edit);
  if ((system ?? options ?? guest) === undefined) return scenario;
  parseSystem({ system: system ?? scenario.system, options, guest: guest ?? scenario.guest });
  const isBuiltIn = scenarioNames().includes(name);
  return orNotRunnable(scenario.name, () =>
    onGuest(onSystem(scenario, { system, options }, isBuiltIn), guest),
  );
}

function bedOf({ name, beds, system, guest }: Scenario, bed: BedName | undefined): BedName {
  const { name: guestName, beds: guestBeds } = guestOf({ guest });
  const inContainers = beds.some(usesChildProcesses) ? guestBeds.find(usesContainers) : undefined;
  const sharedBed = beds.find((bed) => guestBeds.includes(bed)) ?? inContainers;
  if (guest !== undefined && sharedBed === undefined) {
    const why = `${name} needs bed ${beds.join(" or ")}, where the guest ${guestName} does not run`;
    throw new NotRunnable(name, why, "Use --guest sqlite, or leave --guest out.");
  }
  const asked = bed ?? sharedBed ?? beds[0];
  const chosen = asked && bedFor({ system }, asked);
  if (chosen !== undefined) orNotRunnable(name, () => requireGuestBed({ guest }, chosen));
  // A scenario that is written for child processes runs in containers and at real sites too.
  const isLikeLocal = usesContainers(chosen) || usesRealSites(chosen);
  const isListed = beds.some(
    (bed) => bedFor({ system }, bed) === chosen || (isLikeLocal && usesChildProcesses(bed)),
  );
  if (chosen !== undefined && isListed && chosen in systemOf({ system }).start) return chosen;
  const why = usesRealSites(chosen) ? ", which serves only the pair with WebAssembly guests" : "";
  throw new NotRunnable(
    name,
    `${name} does not run in bed ${String(chosen)}${why}`,
    `Use --bed ${beds.join(" or --bed ")}.`,
  );
}

/** A scenario's expectations hold at its own level; those of Level 2 also at Level 3. */
function refuseLevel(
  scenario: Pick<Scenario, "name" | "level" | "system">,
  level: Level | undefined,
): void {
  const { name } = scenario;
  const own = systemOf(scenario).level ?? scenario.level;
  if (level === undefined || level === own || (own === 2 && level === 3)) return;
  throw new NotRunnable(
    name,
    own === 0
      ? `${name} tests a system without protection levels`
      : `${name} needs Level ${own} and does not run at Level ${level}`,
    "Leave --level out.",
  );
}

/**
 * The command that repeats a run. A simulated run repeats from its seed. A real-time run, or one of
 * `--plan`, needs its stored plan.
 */
export function replayCommand(asked: RunsAsked, plan: Plan, folder: string, cwd: string): string {
  const { seed, bed } = plan;
  // A compose file's generated scenario, `<fault>/<service>`, is determined by its name.
  if (asked.name === plan.scenario && cellOf(plan) !== null && asked.plan === undefined) {
    const { rate } = asked.rate === undefined ? rateOf(plan) : {};
    const chosen = rate === undefined ? [] : ["--rate", String(rate)];
    const flags = [
      ...(asked.typed ?? []),
      ...chosen,
      ...(seed === 1 ? [] : ["--seed", String(seed)]),
    ];
    return pastedCommand(["run", asked.name, ...flags], plan);
  }
  const isStored = !isSimulated(bed) || asked.plan !== undefined;
  // A leading `./` tells a file from a name.
  const typed = (part: string): string =>
    part.startsWith("/") ? shortPath(part, cwd).replace(/^(?!\/)/, "./") : part;
  const files = (["system", "guest", "workload"] as const).flatMap((name) =>
    asked[name]?.startsWith("/") === true
      ? [
          [
            name,
            asked[name]
              .split(/,(?=\/|--)/)
              .map(typed)
              .join(),
          ] as const,
        ]
      : [],
  );
  const settings = givenIn({
    ...asked,
    ...Object.fromEntries(files),
    bed: usesRealSites(bed) ? undefined : bed,
  }).filter((setting) => !isStored || isBesidePlan(setting));
  const words = ["run", asked.name, "--seed", String(seed), ...settings.flatMap(wordsOf)];
  if (isStored) words.push("--plan", `${shortPath(folder, cwd)}/plan.json`);
  else words.push(...wordsOfCell(asked.cell));
  return pastedCommand(words, plan);
}

/**
 * `faultline limits`: prints how far apart two sites can be and still meet the user's objectives.
 * It measures a sweep, a series of runs at different distances, or loads a stored one. Each
 * distance of a sweep is a point.
 */

import { join, resolve } from "node:path";
import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { guestOf, loadGuest, requireGuestBed } from "../../../harness/guests/registry.ts";
import { commitOf, factsOfMachine } from "../../../harness/record/origin.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import {
  bedFor,
  expandSystemFlags,
  loadSystem,
  starterOf,
} from "../../../harness/systems/registry.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import { ofMirror } from "../../../reports/limits/objective.ts";
import { allMeasurementsOf, type Sweep } from "../../../reports/limits/sweep.ts";
import { renderAnswer, renderLimits } from "../../../reports/limits/text.ts";
import { plainText } from "../../../reports/support/escape.ts";
import type { BedName } from "../../plan/choices.ts";
import { bedWith } from "../../plan/real-sites.ts";
import { planOf, workloadOfSuite } from "../../run/suite/options.ts";
import { findingsOf } from "../../uses/distance/decision/findings.ts";
import {
  documentOf,
  loadSweep,
  SWEEP_FILES,
  saveSweep,
  writeReports,
} from "../../uses/distance/folder.ts";
import type { WorkloadChoice } from "../../uses/distance/load/workload.ts";
import { pointReplay } from "../../uses/distance/measurement/failed-point.ts";
import { requireApplicationQuestion } from "../../uses/distance/question/application.ts";
import { assumptionsOf } from "../../uses/distance/question/assumptions.ts";
import { basisOf, withStatedBase } from "../../uses/distance/question/basis.ts";
import { badFlag, flagOf, type SweepFlags } from "../../uses/distance/question/flags.ts";
import { recordingOf } from "../../uses/distance/question/load-flags.ts";
import { withLink } from "../../uses/distance/question/ping/link.ts";
import type { Settings } from "../../uses/distance/question/settings.ts";
import {
  objectivesOf,
  requireMeasured,
  settingsOf,
} from "../../uses/distance/question/settings.ts";
import {
  describeSites,
  requireSiteQuestion,
  surveyFor,
  withSites,
} from "../../uses/distance/real-sites.ts";
import { runSweep } from "../../uses/distance/run-sweep.ts";
import { reportFailure } from "../shared/failure.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { printSkippedReads, printWorkloadNotes } from "../shared/workload-notes.ts";

export interface LimitsOptions extends SweepFlags {
  readonly bed?: BedName;
  readonly seed?: number;
  readonly from?: string;
  readonly out: string;
  readonly json: boolean;
  readonly verbose?: boolean;
}

interface Obtained {
  readonly sweep: Sweep;
  readonly folder: string;
  readonly failure: unknown;
  /** Commands that trace and replay each failed point. */
  readonly commands: string;
  /** The answer, if it was printed before the sweep ended. */
  readonly printed?: string;
}

export async function limitsCommand(given: LimitsOptions, shell: Shell): Promise<number> {
  const options = expandSystemFlags(given);
  const { from } = options;
  const { sweep, folder, failure, commands, printed } =
    from === undefined ? await measure(options, shell) : load({ ...options, from }, shell);
  if (failure !== null && sweep.measurements.length === 0) return reportFailure(failure, shell);
  const findings = findingsOf(sweep, objectivesOf(sweep.objectives));
  // Drawing the charts takes a second or more, so it is skipped after Ctrl-C.
  const isDrawn = !shell.signal.aborted;
  if (isDrawn) await writeReports(folder, findings);
  else saveSweep(folder, sweep);
  const isVerbose = options.verbose === true;
  const redraw = `To draw it: ${FAULTLINE} limits --from ${quoted(shortPath(folder, shell.cwd))}\n`;
  const simulate =
    sweep.sites &&
    `To repeat the question in the simulator:\n${plainText(sweep.sites.simulate)}\n\n`;
  const paths = (isVerbose ? (["chart", "csv", "page"] as const) : (["page"] as const)).map(
    (name) => `${name.padEnd(6)} ${shortPath(join(folder, SWEEP_FILES[name]), shell.cwd)}\n`,
  );
  // A later point that fails a safety check changes the answer.
  const answer = renderAnswer(findings, shell.outScreen);
  const footer = `${commands}${simulate ?? ""}${isDrawn ? paths.join("") : redraw}`;
  const report = renderLimits(findings, shell.outScreen, { isVerbose, footer });
  shell.out(
    options.json
      ? `${JSON.stringify(documentOf(findings, folder), null, 2)}\n`
      : (answer === printed ? "" : answer) + report,
  );
  if (failure !== null) return reportFailure(failure, shell);
  if (shell.signal.aborted) return STATUS.interrupted;
  const points = [...allMeasurementsOf(sweep), ...findings.dr];
  if (points.some(({ violations }) => violations.length > 0)) return EXIT_STATUS.fail;
  return findings.isAnswered ? STATUS.done : EXIT_STATUS.unknown;
}

async function measure(options: LimitsOptions, shell: Shell): Promise<Obtained> {
  const system =
    options.system === undefined
      ? undefined
      : await loadSystem(options.system, shell.cwd, shell.env);
  const guest = await loadGuest(options.guest, shell.cwd);
  const { seed = 1 } = options;
  const runsSetup = guestOf({ guest }).hasApplication === true;
  const bed = bedFor({ system }, bedWith(options.ssh, options.bed) ?? usualBedOf(guest));
  const onProgress = progressTo(shell, { isQuiet: options.json });
  const { settings, flags, workload, news } = await prepare(
    options,
    { system, guest, bed, onProgress },
    shell,
  );
  const commit = commitOf(shell.packageRoot);
  const startedAt = new Date().toISOString();
  const origin = { bed, seed, commit, startedAt, environment: factsOfMachine() };
  const folder = newFolder(origin, resolve(shell.cwd, options.out));
  const { env, signal } = shell;
  let commands = "";
  const onFailed = (runDir: string, replay: string): void => {
    const path = quoted(shortPath(runDir, shell.cwd));
    commands += `trace  ${FAULTLINE} trace ${path}\nreplay ${replay}\n\n`;
  };
  let printed = "";
  const onAnswer = (sweep: Sweep): void => {
    if (options.json || sweep.levels.length === 0) return;
    const findings = findingsOf(sweep, settings.method.objectives);
    printed = renderAnswer(findings, shell.outScreen);
    shell.out(printed);
  };
  printWorkloadNotes(workload?.name, shell);
  printSkippedReads(workload?.name, { who: "limits", runsSetup }, shell);
  if (news !== "") onProgress(plainText(news));
  const run = { settings, origin, folder, env, signal, onProgress, onFailed, onAnswer };
  const swept = await runSweep({
    ...run,
    ssh: options.ssh,
    replayOf: (spec) => pointReplay(flags, spec),
  });
  return { ...swept, folder, commands, printed };
}

/** A compose service runs only in containers. */
function usualBedOf(guest: string | undefined): BedName {
  return guestOf({ guest }).hasApplication === true ? "compose" : "local";
}

interface Prepared {
  readonly settings: Settings;
  /** What a point's replay command repeats. */
  readonly flags: SweepFlags;
  readonly workload: WorkloadChoice | undefined;
  /** What is known of the link and the disks before the first point. Empty without their files. */
  readonly news: string;
}

/** Checks the flags, and only then measures the sites of `--ssh`. */
async function prepare(
  options: LimitsOptions,
  run: Pick<SweepFlags, "system" | "guest"> & { bed: BedName; onProgress: (line: string) => void },
  shell: Shell,
): Promise<Prepared> {
  const { system, guest, bed } = run;
  requireGuestBed({ guest }, bed);
  const { ssh } = options;
  if (ssh !== undefined) requireSiteQuestion(ssh, options);
  const { flags, cautions, understood, history, stretch } = withLink(options, shell.cwd);
  const workload = await workloadFrom({ ...options, system, guest }, bed, shell.cwd);
  const { recording, cautions: ofLoad = [] } = await recordingOf(options, shell.cwd, shell.signal);
  const settingsWith = (given: SweepFlags): Settings => {
    const parsed = settingsOf({ ...given, system, guest }, { workload, recording }, shell.cwd);
    const method = { ...parsed.method, basis: basisOf(given, parsed, bed) };
    const settings = { ...parsed, method, stretch };
    settings.description.assumptions = assumptionsOf(options, settings);
    return settings;
  };
  const settings = settingsWith(ssh === undefined ? flags : { ...flags, rtt: "0" });
  starterOf({ system, guest }, bed);
  if (ssh !== undefined) {
    run.onProgress("measuring the sites");
    const survey = await surveyFor(ssh, resolve(shell.cwd, options.out), shell);
    const measured = describeSites(settingsWith(withSites(flags, survey)), survey, flags);
    return { settings: measured, flags, workload, news: "" };
  }
  if (history !== undefined)
    settings.description.link = { ...history, timeoutMs: settings.timeoutMs };
  settings.description.cautions?.push(...ofLoad, ...cautions);
  const ofFlushes = settings.method.flush?.cautions ?? [];
  if (understood === undefined) return { settings, flags, workload, news: ofFlushes.join(" ") };
  settings.description.understood = understood;
  return { settings, flags, workload, news: [understood, ...cautions, ...ofFlushes].join(" ") };
}

/** @throws HarnessError BAD_SCENARIO if the workload does not fit the system, guest or bed */
async function workloadFrom(
  flags: SweepFlags,
  bed: BedName,
  cwd: string,
): Promise<WorkloadChoice | undefined> {
  const { system, guest, option, workloadOption: options } = flags;
  const name = await loadWorkload(flags.workload, cwd, { isOnlyTimed: true });
  if (name === undefined) {
    if (options === undefined) return undefined;
    throw badFlag(
      "--workload-option needs --workload",
      "--workload ./mine.mjs --workload-option a=1",
    );
  }
  const plan = planOf({
    bed,
    workload: name,
    load: { options },
    ...(system && { system }),
    ...(guest && { guest }),
    ...(option && { options: option }),
    // Not every stack can be measured across a distance.
    ...(guestOf({ guest }).hasApplication === true && { rtt: 1 }),
  });
  const { spec } = workloadOfSuite(plan, { workload: name, load: { options } });
  return { name, options: spec.options ?? {} };
}

/** Loads the sweep of `--from`. Its reports go to a new folder, leaving the stored ones intact. */
function load(options: LimitsOptions & { readonly from: string }, shell: Shell): Obtained {
  const { from, objective, baseLatency, out, json: _json, verbose: _verbose, ...rest } = options;
  const [surplus] = Object.keys(rest);
  if (surplus !== undefined) {
    throw new UsageError(
      `${flagOf(surplus)} cannot be combined with --from, which measures nothing`,
      'Example: faultline limits --from .faultline/limits/latest --objective "read p50 < 2ms"',
    );
  }
  const stored = loadSweep(resolve(shell.cwd, from));
  const parsed = objectivesOf(objective ?? stored.objectives);
  if (stored.levels.length === 0 && ofMirror(parsed).length > 0)
    throw badFlag(
      "this sweep is only about a recovery site: measure again without --from",
      '--from .faultline/limits/latest --objective "rpo < 5m"',
    );
  const { rate, isBytesOnly = false } = stored.basis?.load ?? {};
  const hasRate =
    rate !== undefined || stored.measurements.some(({ openLoop }) => openLoop !== undefined);
  const hasDataSize = stored.dataBytes !== undefined;
  requireMeasured(parsed, {
    hasRequest: stored.request !== undefined,
    hasRate,
    hasDataSize,
    isBytesOnly,
  });
  if (stored.application !== undefined) requireApplicationQuestion({}, parsed);
  const objectives = parsed.map(({ text }) => text);
  const sweep = baseLatency === undefined ? stored : withStatedBase(stored, baseLatency, parsed);
  const folder = newFolder(stored, resolve(shell.cwd, out));
  return { sweep: { ...sweep, objectives }, folder, failure: null, commands: "" };
}

function newFolder({ bed, seed }: Pick<Sweep, "bed" | "seed">, root: string): string {
  return createRunFolder({ root, group: "limits", startedAt: new Date(), scenario: bed, seed })
    .path;
}

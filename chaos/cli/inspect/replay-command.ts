/**
 * `faultline replay`: repeats a recorded run and prints how the result compares with the record.
 * The run's test bed decides how: a simulated run (bed `sim`) must match byte for byte, while a run
 * of real processes is repeated several times and compared by verdict.
 */

import { EXIT_STATUS } from "../../../harness/check/verdict.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import type { Difference } from "../../../harness/record/first-difference.ts";
import { canonicalJson } from "../../../harness/record/json.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import { SUITE_REPLAY } from "../../../harness/record/suite-replay.ts";
import { RECORD_SCHEMA } from "../../../harness/record/types.ts";
import { scenarioNameOf } from "../../../harness/record/variation.ts";
import { shortPath, storedCommand } from "../../../harness/support/command-line.ts";
import { readDurationWithUnit } from "../../../harness/support/input/duration.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { loadSystem, requireLoaded } from "../../../harness/systems/registry.ts";
import { painter } from "../../../reports/support/screen.ts";
import { renderVerdict } from "../../../reports/text/line.ts";
import { ms } from "../../../reports/trace/recorded.ts";
import { renderTrace } from "../../../reports/trace/render.ts";
import { traceOf } from "../../../reports/trace/trace.ts";
import {
  type ExactReplay,
  type FileDifference,
  type Replayer,
  repeatRun,
  replayExactly,
} from "../../experiments/replay/replay.ts";
import {
  type HostState,
  matchesRecord,
  runTo,
  type StopPoint,
} from "../../experiments/replay/simulate.ts";
import {
  loadStoredFiles,
  openStoredRun,
  type StoredRun,
} from "../../experiments/replay/stored-run.ts";
import type { Plan } from "../../plan/plan.ts";
import { planRunner } from "../../uses/ci/plan-runs.ts";
import { POINT_REPLAY } from "../../uses/distance/measurement/failed-point.ts";
import { progressTo } from "../shared/progress.ts";
import { row } from "../shared/rows.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

export interface ReplayCommandOptions {
  /** The event number or time at which to stop. Only for simulated runs. */
  readonly until?: string | undefined;
  /** How many rows of the trace to print before `until`. */
  readonly lines: number;
  /** How often to repeat a run of real processes. */
  readonly runs?: number | undefined;
  readonly system?: string | undefined;
  readonly guest?: string | undefined;
  readonly workload?: string | undefined;
  readonly hostCommand?: string | undefined;
  readonly out: string;
  readonly json: boolean;
}

/** Default repetitions in real time, where one run proves little. */
const TIMES = 5;
/** Characters shown before the first one that differs. */
const SHOWN_BEFORE = 16;

/**
 * @returns the exit status
 * @throws UsageError if the run does not exist or an option does not fit its bed
 */
export async function replayCommand(
  given: string,
  options: ReplayCommandOptions,
  shell: Shell,
): Promise<number> {
  const stored = openStoredRun(given, shell.cwd);
  const { plan } = stored;
  refuseOtherBed(plan, options);
  if (options.system !== undefined) await loadSystem(options.system, shell.cwd);
  await loadStoredFiles(plan, options, shell.cwd);
  requireLoaded(plan.topology);
  const replay = String(stored.verdict?.document["replay"]);
  if (replay === SUITE_REPLAY || storedCommand(replay).startsWith(POINT_REPLAY)) {
    const kind = replay === SUITE_REPLAY ? "suite" : "sweep";
    throw new UsageError(
      `a ${kind}'s record cannot be replayed from its plan`,
      kind === "suite" ? "Run the suite again." : `Measure the point again: ${replay}`,
    );
  }
  const commit = commitOf(shell.packageRoot);
  const hostCommand = options.hostCommand?.split(" ").filter((word) => word !== "");
  const runPlan = planRunner({ out: options.out, commit, hostCommand }, shell);
  const progress = progressTo(shell, { isQuiet: options.json });
  const by = { runPlan, commit, progress, cwd: shell.cwd, options, shell };
  if (options.until !== undefined) return stopAt(options.until, given, stored, by);
  return isSimulated(plan.bed) ? replaySim(stored, by) : replayLocal(stored, by);
}

function refuseOtherBed({ bed }: Plan, { until, runs, hostCommand }: ReplayCommandOptions): void {
  if (isSimulated(bed) && (runs !== undefined || hostCommand !== undefined)) {
    throw new UsageError(
      "--runs and --host-command need real processes, but this run was simulated",
      "Omit them: a simulated run repeats exactly.",
    );
  }
  if (!isSimulated(bed) && until !== undefined) {
    throw new UsageError(
      `--until needs a simulated run, but this one used bed ${bed}`,
      "Use faultline trace --around to see the recorded events.",
    );
  }
}

interface By extends Replayer {
  readonly options: ReplayCommandOptions;
  readonly shell: Shell;
}

async function replaySim(stored: StoredRun, by: By): Promise<number> {
  const { options, shell, commit } = by;
  const replay = await replayExactly(stored, by);
  if (replay === null) return STATUS.interrupted;
  const { outcome, difference, compared } = replay;
  const { verdict } = outcome;
  const folder = shortPath(outcome.folder, shell.cwd);
  const status = EXIT_STATUS[replay.result];
  if (options.json) {
    const commits = { stored: stored.verdict?.commit ?? null, now: commit };
    const found = difference && inJson(difference);
    const isIdentical = compared.length > 0 && found === null;
    const result = { isIdentical, compared, difference: found };
    const document = { schema: RECORD_SCHEMA, bed: "sim", ...result, commits, folder, verdict };
    shell.out(`${canonicalJson(document, 2)}\n`);
    return status;
  }
  const text = renderSim(replay, stored, by);
  shell.out(`${text}\n\n${folder}\n`);
  return status;
}

function renderSim(
  { outcome: { verdict }, difference, compared }: ExactReplay,
  stored: StoredRun,
  { commit, shell }: By,
): string {
  const { outScreen } = shell;
  const paint = painter(outScreen);
  const head = (word: string, colour: "green" | "red" | "yellow", text: string): string =>
    `${paint(colour, paint("bold", word))}  ${text}`;
  if (compared.length === 0) {
    const why = head("NOT COMPARED", "yellow", "the plan has no record to compare with");
    return `${renderVerdict(verdict, outScreen)}\n${why}`;
  }
  if (difference === null) {
    return [
      head("identical", "green", `${compared.join(" and ")}, byte for byte`),
      ...row("verdict", verdict.verdict, outScreen),
      ...row("commit", commit, outScreen),
    ].join("\n");
  }
  const storedCommit = stored.verdict?.commit ?? "unknown";
  const { file, line } = difference;
  const colour = storedCommit === commit ? "red" : "yellow";
  const verdicts = `${stored.verdict?.word ?? "none"} stored, ${verdict.verdict} now`;
  return [
    head("DIFFERENT", colour, `first at ${file}, line ${line}`),
    ...differenceRows(difference, outScreen.width),
    ...row("verdict", verdicts, outScreen),
    ...commitRows(storedCommit, commit, shell),
  ].join("\n");
}

function inJson({ file, line, left, right }: FileDifference): object {
  return { file, line, stored: left, again: right };
}

/** Both lines, starting just before the difference and cut to the screen width. */
function differenceRows({ column, left, right }: Difference, width: number): string[] {
  const begin = Math.max(0, column - SHOWN_BEFORE);
  const room = width - 16;
  const shown = (text: string | null): string => {
    if (text === null) return "(end of file)";
    const rest = `${begin > 0 ? "…" : ""}${text.slice(begin)}`;
    return rest.length <= room ? rest : `${rest.slice(0, room - 1)}…`;
  };
  return [`  ${"stored".padEnd(14)}${shown(left)}`, `  ${"again".padEnd(14)}${shown(right)}`];
}

function commitRows(stored: string, now: string, { outScreen }: Shell): readonly string[] {
  if (stored !== now) {
    return [
      ...row("stored commit", stored, outScreen),
      ...row("this commit", now, outScreen),
      ...row("", "The commits differ, so the records may differ too.", outScreen),
    ];
  }
  const isLoose = now === "unknown" || now.endsWith("-dirty");
  const why = "The source has uncommitted changes and may differ from the recorded run.";
  return [...row("commit", now, outScreen), ...(isLoose ? row("", why, outScreen) : [])];
}

async function replayLocal(stored: StoredRun, by: By): Promise<number> {
  const { options, shell } = by;
  const { plan } = stored;
  const times = options.runs ?? TIMES;
  const wanted = stored.verdict;
  if (wanted === null) {
    throw new UsageError(
      "the plan has no stored verdict to compare with",
      `Run it with: faultline run ${scenarioNameOf(plan)} --plan <file>`,
    );
  }
  const runs = await repeatRun(plan, wanted, times, by);
  const same = runs.filter(({ isSame }) => isSame).length;
  if (options.json) {
    const aim = { verdict: wanted.word, reason: wanted.reason };
    const document = { schema: RECORD_SCHEMA, bed: plan.bed, stored: aim, same, of: runs.length };
    shell.out(`${canonicalJson({ ...document, runs }, 2)}\n`);
  } else {
    const aim = describe(wanted.word, wanted.reason);
    const lines = [
      ...runs.flatMap(({ verdict, reason, isSame, folder }) => [
        `  ${(isSame ? "the same" : "otherwise").padEnd(14)}${describe(verdict, reason)}`,
        `  ${" ".repeat(14)}${folder}`,
      ]),
      "",
      `${same} of ${runs.length} runs matched the stored verdict (${aim})`,
    ];
    shell.out(`${lines.join("\n")}\n`);
  }
  if (runs.length < times) return STATUS.interrupted;
  return same === runs.length ? STATUS.done : EXIT_STATUS.fail;
}

function describe(verdict: string, reason: readonly string[]): string {
  return reason.length === 0 ? verdict : `${verdict}: ${reason.join(", ")}`;
}

const EVENT = /^[1-9]\d*$/;

/**
 * `--until`: prints the trace and the state of the hosts at that point.
 * @throws UsageError when the run has no such event or instant
 */
async function stopAt(until: string, given: string, stored: StoredRun, by: By): Promise<number> {
  const { commit, shell } = by;
  const { lines, json } = by.options;
  const runPlan = planRunner({ out: "", commit }, shell);
  const snapshot = await runTo(parseStopPoint(until), stored.plan, runPlan);
  if (snapshot === null) return STATUS.interrupted;
  const isAsStored = matchesRecord(stored.folder, snapshot.events);
  const status = isAsStored === false ? EXIT_STATUS.unknown : STATUS.done;
  const { at, events, hosts } = snapshot;
  if (json) {
    const last = events.slice(-lines - 1);
    const document = {
      schema: RECORD_SCHEMA,
      atUs: at,
      line: events.length,
      isAsStored,
      hosts,
      last,
    };
    shell.out(`${canonicalJson(document, 2)}\n`);
    return status;
  }
  const { outScreen } = shell;
  const { plan, folder, verdict } = stored;
  const traced = traceOf(
    {
      folder: folder === null ? given : shortPath(folder, shell.cwd),
      plan: { ...plan },
      verdict: verdict?.document ?? null,
      events,
      history: null,
      gaps: [`the run was stopped at ${ms(at)} ms, after event ${events.length}`],
    },
    {
      filter: { host: null, link: null, vm: null, block: null },
      around: { event: until, lines },
      all: false,
    },
  );
  if (!traced.ok) throw new UsageError(traced.why, traced.hint);
  const states = hosts.flatMap(({ host, ...fields }) => row(host, describeHost(fields), outScreen));
  const text = [
    `stopped at ${ms(at)} ms, after event ${events.length}`,
    ...states,
    ...row("stored", describeStored(isAsStored), outScreen),
  ];
  shell.out(`${renderTrace(traced.value, { wide: false }, outScreen)}\n${text.join("\n")}\n`);
  return status;
}

function parseStopPoint(until: string): StopPoint {
  if (EVENT.test(until)) return { kind: "event", number: Number(until) };
  const instant = readDurationWithUnit(until, "us");
  if (instant === null) {
    throw new UsageError(
      `--until must be an event number or a time, got ${until}`,
      "Use a line number from faultline trace, or a time such as 1500ms.",
    );
  }
  return { kind: "instant", at: Math.round(instant) };
}

function describeHost(fields: Omit<HostState, "host">): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${name} ${String(value)}`)
    .join(", ");
}

function describeStored(isAsStored: boolean | null): string {
  if (isAsStored === null) return "the plan has no record to compare with";
  return isAsStored
    ? "events so far are identical"
    : "events differ: run faultline replay without --until to see where";
}

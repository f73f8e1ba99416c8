/** The commands that take the plan of a recorded run, and their options. */
import type { Command } from "@commander-js/extra-typings";
import type { End, Shell } from "../shared/shell.ts";
import { JSON_ONLY, OUT_FOLDER, parseLines, parseTimeLimit, parseTimes } from "../shared/values.ts";

const REPLAY_HELP = `
A simulated run is repeated and compared with its record, byte for byte. With
--until it stops early and prints the hosts' state instead of writing a record.
A real run is repeated --runs times, comparing verdicts and failing checks.

Examples:
  faultline replay .faultline/runs/latest
  faultline replay .faultline/runs/latest --until 120 --lines 30
  faultline replay .faultline/runs/latest --until 1500ms
  faultline replay ./runs/20261125T080301_743Z-level2-kill-active-7 --runs 20

Exit status:
  0 same result   1 different   2 different, but recorded by another commit
  3 broken   4 wrong usage   130 interrupted
  For a plan without a record, the status is that of faultline run.`;

const SHRINK_HELP = `
Removes and simplifies steps, topology and load while the same checks still
fail. Needs the build that produced the run. Writes plan.json, plan.yaml and
scenario.yaml to <run>/shrunk/.

Of a real run it only removes steps. Each candidate gets up to --runs runs to
fail. The result is then run --runs times, to count how often it reproduces.

Examples:
  faultline shrink .faultline/runs/latest
  faultline shrink .faultline/runs/latest --time-limit 5m --json

Exit status:
  0 done   3 the record is damaged   4 wrong usage, or the run no longer fails
  130 interrupted: the smallest plan so far is saved`;

const OUT = ["--out <dir>", "folder for run folders, which go to <dir>/runs/", OUT_FOLDER] as const;

const WORKLOAD_FILE = [
  "--workload <file>",
  "the workload's file of the run, if it had one",
] as const;
const SYSTEM_FILE = ["--system <file>", "the adapter file of the run, if it had one"] as const;
const HOST_COMMAND = [
  "--host-command <command>",
  "run this instead of the built-in host (local)",
] as const;
const GUEST_FILE = ["--guest <file>", "the guest's file of the run, if it had one"] as const;

export function addPlanCommands(program: Command, shell: Shell, end: End): void {
  program
    .command("replay")
    .description("Repeat a recorded run and compare the results.")
    .argument("<run>", "run folder or plan file")
    .option("--until <event>", "stop at this event number or time (sim)")
    .option("--lines <n>", "trace rows to show before --until", parseLines, 20)
    .option("--runs <n>", "number of runs (local; default: 5)", parseTimes)
    .option(...SYSTEM_FILE)
    .option(...GUEST_FILE)
    .option(...WORKLOAD_FILE)
    .option(...HOST_COMMAND)
    .option(...OUT)
    .option(...JSON_ONLY)
    .addHelpText("after", REPLAY_HELP)
    .action(async (run, options) => {
      const { replayCommand } = await import("./replay-command.ts");
      end(await replayCommand(run, options, shell));
    });
  program
    .command("shrink")
    .description("Reduce a failed run to the steps that cause the failure.")
    .argument("<run>", "folder of a run that failed")
    .option(
      "--time-limit <time>",
      "stop after this time (default: 1m; real runs: 10m)",
      parseTimeLimit,
    )
    .option("--runs <n>", "real runs of each candidate (default: 3)", parseTimes)
    .option(...SYSTEM_FILE)
    .option(...HOST_COMMAND)
    .option(...GUEST_FILE)
    .option(...WORKLOAD_FILE)
    .option(...JSON_ONLY)
    .addHelpText("after", SHRINK_HELP)
    .action(async (run, { timeLimit, runs: times, ...rest }) => {
      const options = { ...rest, times, seconds: timeLimit && timeLimit / 1_000 };
      const { shrinkCommand } = await import("./shrink-command.ts");
      end(await shrinkCommand(run, options, shell));
    });
}

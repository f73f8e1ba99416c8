/** Options and help of the commands that read stored files and recorded runs. */
import { type Command, Option } from "@commander-js/extra-typings";
import {
  ISOLATION_LEVELS,
  type IsolationLevel,
} from "../../../harness/check/transactions/anomalies.ts";
import { choiceNamed } from "../../../harness/support/input/choices.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { TRACE_LEGEND } from "../../../reports/trace/legend.ts";
import type { End, Shell } from "../shared/shell.ts";
import { JSON_ONLY, OUT_FOLDER, parseLines, parseTimeLimit, parseTimes } from "../shared/values.ts";

const CHECK_HELP = `
Reads Faultline's JSON and Jepsen's EDN, JSON and logs, up to 256 MiB, plain or
as .gz (docs/reference/check.md). A truncated history never passes. A run
folder is checked again and compared with its stored verdict; with --model, its
history is checked against that model instead.

Examples:
  faultline check history.ndjson
  faultline check store/*/latest/history.edn --model list-append --json
  faultline check .faultline/runs/latest

Exit status (for several paths, that of the worst result):
  0 pass   1 fail   2 unknown   3 invalid file or broken run   4 wrong usage`;

const AUDIT_HELP = `
Finds corrupt blocks, split brain, and blocks that differ although neither host
has marked them for resync. Never writes to a disk (docs/reference/record.md).

Example:
  faultline audit .faultline/runs/latest/disks/{a,b}.disk

Exit status:
  0 pass   1 fail   2 unknown (a disk is missing, blank or damaged)
  3 the disks do not belong together   4 wrong usage`;

const TRACE_HELP = `
${TRACE_LEGEND}

Filters combine. --around takes a line number, a time such as 1500ms, or a word
such as fault, heal, violation or alert. The exit status does not depend on the
run's verdict. See docs/reference/record.md.

Examples:
  faultline trace .faultline/runs/latest
  faultline trace .faultline/runs/latest --around violation --lines 20
  faultline trace .faultline/runs/latest --host b --history | less -S
  faultline trace .faultline/runs/latest --link 'a>b/alink0' --json

Exit status:
  0 done   3 the record is damaged   4 wrong usage`;

const REPORT_HELP = `
One run gives a page with its timeline, disk map and events. Several runs give
a table of downtime by fault and level. The file opens offline.
The runs or summaries of several builds give a history of each scenario.
The folder of a cluster from faultline up gives a page with its incidents.

Examples:
  faultline report
  faultline report .faultline/runs --output nightly.html
  faultline report history --output history.html

Exit status:
  0 written, whatever the verdicts   3 a file was left out   4 wrong usage`;

export function addCheckCommands(program: Command, shell: Shell, end: End): void {
  program
    .command("check")
    .description("Check recorded histories or stored runs.")
    .argument("<paths...>", "history files, run folders, or - for standard input")
    .option(
      "--time-limit <time>",
      "search time for each history file (default: 30s)",
      parseTimeLimit,
    )
    .addOption(
      new Option("--model <name>", "meaning of the operations (default: register)").choices([
        "register",
        "bank",
        "set",
        "list-append",
      ] as const),
    )
    .addOption(isolationOption())
    .option("--initial <value>", "first value of each register (default: nil), or a bank's total")
    .option("--json", "print JSON; for several paths, one line each", false)
    .addHelpText("after", CHECK_HELP)
    .action(async (paths, { timeLimit: budgetMs = 30_000, ...rest }) => {
      const options = { ...rest, budgetMs };
      shell.exitOnSignal?.();
      const { checkCommand } = await import("./check-command.ts");
      const model = options.model === "register" ? undefined : options.model;
      end(await checkCommand(paths, { ...options, model }, shell));
    });
  program
    .command("audit")
    .description("Compare the disks of two hosts block by block.")
    .argument("[disk]", "disk file of one host (default: those of the running cluster)")
    .argument("[disk]", "disk file of the other host")
    .option("--cluster <name>", "cluster to audit (default: the only running one)")
    .option("--out <dir>", "folder of clusters and run folders", OUT_FOLDER)
    .option(...JSON_ONLY)
    .addHelpText("after", AUDIT_HELP)
    .action(async (left, right, options) => {
      if (left === undefined) {
        const { clusterAudit } = await import("../cluster/cluster-commands.ts");
        end(await clusterAudit(options, shell));
        return;
      }
      if (right === undefined) {
        throw new UsageError("audit needs two disks", "Name the disk of the other host too.");
      }
      shell.exitOnSignal?.();
      const { auditCommand } = await import("./audit-command.ts");
      end(auditCommand([left, right], options, shell));
    });
}

export function addViewCommands(program: Command, shell: Shell, end: End): void {
  program
    .command("trace")
    .description("Show a run's events in time order.")
    .argument("[run]", "run folder; the run may be incomplete", `${OUT_FOLDER}/runs/latest`)
    .option("--host <name>", "filter by host, quorum service or switch")
    .option("--link <id>", "filter by link, such as a>b/alink0")
    .option("--vm <name>", "filter by VM and show its states")
    .option("--block <volume/lba>", "filter by block, such as 0/70")
    .option("--around <event>", "show rows around a line number, time or word")
    .option("--lines <n>", "rows before and after --around", parseLines, 10)
    .option("--history", "include failed client operations and downtime", false)
    .option("--all", "include high-volume events", false)
    .option("--wide", "do not truncate lines", false)
    .option(...JSON_ONLY)
    .addHelpText("after", TRACE_HELP)
    .action(async (run, options) => {
      const { traceCommand } = await import("./trace-command.ts");
      end(traceCommand(run, options, shell));
    });
  program
    .command("report")
    .description("Write an HTML report of stored runs.")
    .argument(
      "[folder...]",
      "run folders, summaries, or folders that contain them (default: the last command's runs)",
    )
    .option("-o, --output <file>", "the .html file to write", `${OUT_FOLDER}/report.html`)
    .addHelpText("after", REPORT_HELP)
    .action(async (folders, { output }) => {
      const { reportCommand } = await import("./report-command.ts");
      end(await reportCommand(folders, output, shell));
    });
}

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

function isolationOption() {
  const help = "for list-append (default: serializable)";
  const option = new Option("--isolation <level>", help).choices(ISOLATION_LEVELS);
  const { parseArg } = option;
  return option.argParser(
    (text) =>
      parseArg?.(choiceNamed(text, ISOLATION_LEVELS), undefined) as IsolationLevel | undefined,
  );
}

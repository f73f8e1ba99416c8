/**
 * Options and help of the commands that run tests: `run`, `sim`, `suite`, `merge` and `worker`. A
 * scenario named `swarm/<profile>` is a random fault plan, generated from the seed.
 */
import { type Command, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { BEDS, usesRealSites } from "../../../harness/record/beds.ts";
import { escapeLines } from "../../../harness/support/input/escape.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import type { Shard } from "../../../reports/ci/summary.ts";
import { needingBullMq } from "../../experiments/queue/load.ts";
import type { RunSettings } from "../../plan/settings.ts";
import { REPORTERS, type ReporterChoice } from "../../uses/ci/reporter-names.ts";
import { progressTo } from "../shared/progress.ts";
import { addText, repeatable } from "../shared/repeated-flags.ts";
import { SITE, settingOptions } from "../shared/setting-options.ts";
import { type End, EXIT_HELP, type Shell, STATUS } from "../shared/shell.ts";
import {
  OUT_FOLDER,
  parseDuration,
  parseJobs,
  parseSeed,
  parseSeeds,
  parseTimeLimit,
  parseTimes,
} from "../shared/values.ts";

const SHARDS_MAX = 1_000;

const REPORTER = [
  "--reporter <name[:file]>",
  `write a report, repeatable: ${REPORTERS.join(", ")}`,
  repeatable(addReporter),
] as const;
const SHARD = ["--shard <i/n>", "run part i of n; `merge` joins the parts", parseShard] as const;
const BASELINE = [
  "--baseline <file>",
  "fail on regressions against this summary.json or its folder",
] as const;

function addReporter(
  text: string,
  earlier: readonly ReporterChoice[] | undefined,
): readonly ReporterChoice[] {
  const [, given, path] = /^([^:]+)(?::(.+))?$/.exec(text) ?? [];
  const name = REPORTERS.find((known) => known === given);
  if (name !== undefined) return [...(earlier ?? []), { name, path }];
  throw new InvalidArgumentError(`Use one of ${REPORTERS.join(", ")}, as in junit:junit.xml.`);
}

function parseShard(text: string): Shard {
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.map(Number) ?? [];
  if (index >= 1 && index <= count && count <= SHARDS_MAX) return { index, count };
  throw new InvalidArgumentError(`Use i/n with 1 <= i <= n <= ${SHARDS_MAX}, as in 2/4.`);
}

const RUN_HELP = `
Test beds: local is real processes behind Toxiproxy, and sim a simulator.
compose puts Faultline's hosts in Docker, containers runs your own compose file,
and ssh uses your own machines.

With a compose file and no scenario, it tests every service and prints a table.
Each run writes its plan, history, events, verdict and logs to <out>/runs/.
The results of all runs go to <out>/summary.json. See docs/reference/ci.md.

Examples:
  faultline run level2/kill-active --guest ./compose.yml \\
    --workload ./requests.http --failovers 10
  faultline run smoke --reporter html
  faultline run level2 level3 --bed sim --reporter html
  faultline run level2/kill-active
  faultline run level2/kill-active --bed sim --seeds 1..200
  faultline run level2/hang-active --vary failureTimeout=200ms,1s --runs 5
  faultline run any/kill-primary --system etcd --option electionMs=500
  faultline run swarm/everything --system ./adapter.mjs --time-limit 10m
  faultline run level3/kill-active --workload register --rate 200
  faultline run ./my-scenario.yaml --seed 7 --json
  faultline run 'level2/*' --max-downtime 2s --reporter junit:junit.xml
  faultline run 'splitsite/*' --ssh b=ops@ams1,third=ops@par1
  faultline run --all --bed sim --baseline last/summary.json
  faultline run --system compose.yml --workload ./requests.http --columns quick
${EXIT_HELP}`;

const SIM_HELP = `
A preset of \`run\`: it simulates the system where it can, and stops at the first
seed that does not pass. A simulated seed always gives the same run on one
commit, so only those that do not pass leave a run folder.

Examples:
  faultline sim --seeds 1..500
  faultline sim swarm/network --time-limit 5m --max-downtime 10s
  faultline sim --seeds 1..20000 --keep-going --time-limit 1h
  faultline sim --seeds 1..20000 --keep-going --resume
${EXIT_HELP}`;

const MERGE_HELP = `
A missing, repeated or damaged shard is named, and the merge does not pass.

Example:
  faultline run --all --bed sim --shard 1/2 --out shards
  faultline run --all --bed sim --shard 2/2 --out shards
  faultline merge shards --reporter junit:junit.xml
${EXIT_HELP}`;

/** `sim` does not offer the user's own sites. It still parses `--ssh`, to refuse it with a reason. */
function withoutSites(option: Option): Option {
  if (option.long === "--bed") option.choices(BEDS.filter((bed) => !usesRealSites(bed)));
  return option.long === "--ssh" ? option.hideHelp() : option;
}

/** Adds the options that `run` and `sim` share. */
function commandOfRuns(program: Command, name: string) {
  const command = program.command(name);
  for (const option of settingOptions())
    command.addOption(name === "sim" ? withoutSites(option) : option);
  return command
    .option(...SITE)
    .option(
      "--vary <name=values>",
      "run each value of a setting, such as distance=0,100,300mi; repeatable",
      addText,
    )
    .option("--seeds <first..last>", "run each of these seeds", parseSeeds)
    .addOption(
      new Option("--runs <n>", "run this many consecutive seeds")
        .argParser(parseTimes)
        .conflicts("seeds"),
    )
    .option("--time-limit <time>", "run seeds for about this long, such as 10m", parseTimeLimit)
    .option("--resume", "continue the same command where it stopped", false)
    .option("--jobs <n>", "parallel runs (default: by cores; a table: 1)", parseJobs)
    .option(...SHARD)
    .option(...REPORTER)
    .option("--out <dir>", "output folder", OUT_FOLDER)
    .option("--verbose", "print every check and figure of a single run")
    .option("--json", "print only JSON on stdout", false);
}

export function addSuite(program: Command, shell: Shell, end: End): void {
  program
    .command("suite")
    .description("Run your own tap files and report their figures.")
    .argument("[files...]", "tap files or folders (default: what tap finds)")
    .option(...BASELINE)
    .option(...REPORTER)
    .option("--out <dir>", "output folder", OUT_FOLDER)
    .addHelpText("after", "\nHow to write one: docs/guides/suites.md")
    .action(async (files, options) => {
      const { suiteCommand } = await import("./suite-command.ts");
      end(await suiteCommand(files, options, shell));
    });
}

export function addMerge(program: Command, shell: Shell, end: End): void {
  program
    .command("merge")
    .description("Join the shards of `run` or `sim` into one result.")
    .argument("<shards...>", "summary files, or folders to search for them")
    .option(...BASELINE)
    .option(...REPORTER)
    .option("--out <dir>", "output folder", OUT_FOLDER)
    .option("--json", "print only JSON on stdout", false)
    .addHelpText("after", MERGE_HELP)
    .action(async (shards, options) => {
      const { mergeCommand } = await import("./merge-command.ts");
      end(await mergeCommand(shards, options, shell));
    });
}

export function addWorker(program: Command, shell: Shell, end: End): void {
  program
    .command("worker")
    .description("Take jobs from `sim --queue` and `run --queue` until Ctrl-C.")
    .addOption(
      new Option("--queue <url>", "Redis or Valkey: redis://host:6379")
        .env("FAULTLINE_QUEUE")
        .makeOptionMandatory(),
    )
    .option(
      "--system <name|file>",
      "a system that it runs; repeatable (default: pair and pool)",
      addText,
    )
    .option("--jobs <n>", "parallel simulated runs (default: all cores)", parseJobs)
    .addOption(
      new Option("--lock-timeout <time>", "silence after which other workers take over")
        .argParser(parseLockTimeout)
        .default(10_000, "10s"),
    )
    .addHelpText("after", "\nGuide: docs/guides/simulation.md")
    .action(async ({ jobs = defaultJobs(), ...options }) => {
      const { runWorker } = await needingBullMq(import("../../experiments/queue/worker.ts"));
      const progress = progressTo(shell, { isQuiet: false });
      await runWorker(
        { ...options, jobs, onProgress: (line) => progress(escapeLines(line)) },
        shell,
      );
      end(STATUS.interrupted);
    });
}

function parseLockTimeout(text: string): number {
  const timeout = parseDuration(text);
  if (timeout < 1_000) throw new InvalidArgumentError("Use at least 1s.");
  return timeout;
}

export function addRunCommands(program: Command, shell: Shell, end: End): void {
  commandOfRuns(program, "run")
    .description("Test failover: run scenarios and print their verdicts.")
    .argument("[scenarios...]", "names (see `list`), globs, files or folders")
    .option("--all", "run every built-in scenario")
    .option("--columns <names>", "only these faults of a compose file's table, or quick")
    .option("--seed <n>", "seed (default: random; 1 for many scenarios)", parseSeed)
    .addOption(
      new Option("--queue [url]", "run on workers (default URL: FAULTLINE_QUEUE)").conflicts([
        "jobs",
        "keepCluster",
        "hostCommand",
      ]),
    )
    .option("--plan <file>", "reuse the plan.json of an earlier run")
    .option("--keep-going", "continue a search on a server after a failure")
    .option("--keep-cluster", "keep the cluster up after the run, until Ctrl-C", false)
    .option(...BASELINE)
    .addHelpText("after", RUN_HELP)
    .action(async (scenarios, options) => {
      const { runCommand } = await import("./run-command.ts");
      end(await runCommand(scenarios, options, shell));
    });
  commandOfRuns(program, "sim")
    .description("Run seeds of random plans in simulated time until one fails.")
    .argument("[scenario]", "name or file (default: swarm/everything)")
    .addOption(
      new Option("--queue <url>", "run on workers (default: FAULTLINE_QUEUE)").conflicts("jobs"),
    )
    .option("--keep-going", "continue after a seed that did not pass", false)
    .option("--require-marks", "require every coverage point to be reached", false)
    .addHelpText("after", SIM_HELP)
    .action(async (scenario, options) => {
      const { runCommand } = await import("./run-command.ts");
      const { level } = options as RunSettings;
      const name = scenario ?? (level === 1 ? "swarm/pool" : "swarm/everything");
      end(await runCommand([name], { ...options, command: "sim" }, shell));
    });
}

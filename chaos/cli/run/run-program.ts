/** Options and help of the commands that run tests: `run`, `sim`, `suite` and `merge`. */
import { type Command, Option } from "@commander-js/extra-typings";
import { PROFILES } from "../../../harness/rig/profiles.ts";
import { type End, EXIT_HELP } from "../shared/exit-status.ts";
import { BASELINE, REPORTER, SHARD } from "../shared/report-options.ts";
import { GUEST, SITE, settingOptions } from "../shared/setting-options.ts";
import type { Shell } from "../shared/shell.ts";
import {
  OUT_FOLDER,
  parseJobs,
  parseLevel,
  parseMinutes,
  parseSeed,
  parseSeeds,
} from "../shared/values.ts";

const RUN_HELP = `
Each run writes its plan, history, events, verdict and logs to <out>/runs/.
The results of all runs go to <out>/summary.json. See docs/guides/ci.md.

Examples:
  faultline run level2/kill-active
  faultline run level2/kill-active --bed sim --seeds 1..200
  faultline run any/kill-primary --system etcd --option electionMs=500
  faultline run level3/kill-active --workload register --rate 200
  faultline run ./my-scenario.yaml --seed 7 --json
  faultline run 'level2/*' --max-downtime 2s --reporter junit:junit.xml
  faultline run --all --bed sim --baseline last/summary.json
${EXIT_HELP}`;

const SIM_HELP = `
The same seed and commit always give the same run. Only seeds that do not pass
leave a run folder; each is printed with its replay command.

Examples:
  faultline sim --seeds 1..500
  faultline sim --seeds 1..20000 --keep-going --minutes 60
  faultline sim --seeds 1..20000 --keep-going --resume
${EXIT_HELP}`;

const MERGE_HELP = `
A missing, repeated or damaged shard is named, and the merge does not pass.

Example:
  faultline run --all --bed sim --shard 1/2 --out shards
  faultline run --all --bed sim --shard 2/2 --out shards
  faultline merge shards --reporter junit:junit.xml
${EXIT_HELP}`;

export function addRun(program: Command, shell: Shell, end: End): void {
  const command = program.command("run");
  for (const option of settingOptions()) command.addOption(option);
  command
    .description("Run scenarios and print their verdicts.")
    .argument("[scenarios...]", "names (see `list`), globs, files or folders")
    .option("--all", "run every built-in scenario")
    .option(...SITE)
    .option("--seed <n>", "seed (default: random; 1 for many scenarios)", parseSeed)
    .option("--seeds <first..last>", "run each of these seeds", parseSeeds)
    .option("--jobs <n>", "parallel runs (default: as the cores allow)", parseJobs)
    .addOption(
      new Option("--queue [url]", "run on workers (default URL: FAULTLINE_QUEUE)").conflicts([
        "jobs",
        "keep",
        "hostCommand",
      ]),
    )
    .option("--plan <file>", "reuse the plan.json of an earlier run")
    .option("--keep", "leave the cluster up after a failure", false)
    .option(...BASELINE)
    .option(...SHARD)
    .option(...REPORTER)
    .option("--out <dir>", "output folder", OUT_FOLDER)
    .option("--json", "print only JSON on stdout", false)
    .addHelpText("after", RUN_HELP)
    .action(async (scenarios, options) => {
      const { runCommand } = await import("./run-command.ts");
      end(await runCommand(scenarios, options, shell));
    });
}

export function addSim(program: Command, shell: Shell, end: End): void {
  program
    .command("sim")
    .description("Run seeds of random plans in simulated time until one fails.")
    .requiredOption("--seeds <first..last>", "one random plan for each seed", parseSeeds)
    .addOption(
      new Option("--profile <profile>", "mixture of faults (default: everything)").choices([
        ...PROFILES,
        "pool",
      ] as const),
    )
    .option("--level <n>", "protection: 1 (profile pool), 2 (default) or 3", parseLevel)
    .option(...GUEST)
    .option("--workload <name|file>", "override the workload (see `list`)")
    .option("--jobs <n>", "parallel runs (default: all cores)", parseJobs)
    .addOption(
      new Option("--queue <url>", "run on workers, through redis://host:6379")
        .env("FAULTLINE_QUEUE")
        .conflicts("jobs"),
    )
    .option("--minutes <n>", "start no seed after this time (default: no limit)", parseMinutes)
    .option("--keep-going", "continue after a seed that did not pass", false)
    .option("--resume", "continue the same command where it stopped", false)
    .option("--require-marks", "require every coverage point to be reached", false)
    .option(...SHARD)
    .option(...REPORTER)
    .option("--out <dir>", "output folder", OUT_FOLDER)
    .option("--json", "print only JSON on stdout", false)
    .addHelpText("after", SIM_HELP)
    .action(async (options) => {
      const { simCommand } = await import("./sim-command.ts");
      const {
        profile = options.level === 1 ? "pool" : "everything",
        level = profile === "pool" ? 1 : 2,
      } = options;
      end(await simCommand({ ...options, profile, level }, shell));
    });
}

export function addSuite(program: Command, shell: Shell, end: End): void {
  program
    .command("suite")
    .description("Run your own tap files and list their run folders.")
    .argument("[files...]", "tap files (default: what tap finds)")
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

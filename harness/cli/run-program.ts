/** Options and help of the commands that run tests: `run`, `sim` and `suite`. */
import { type Command, Option } from "@commander-js/extra-typings";
import { WORKLOADS } from "../../chaos/plan/choices.ts";
import { PROFILES } from "../../chaos/swarm/profiles.ts";
import { type End, EXIT_HELP } from "./exit-status.ts";
import type { Shell } from "./shell.ts";
import {
  OUT_FOLDER,
  parseJobs,
  parseLevel,
  parseMinutes,
  parseSeed,
  parseSeeds,
  parseSpan,
} from "./values.ts";

const RUN_HELP = `
A run leaves a folder with its plan, history, events, verdict and logs
(docs/record.md); its path is the last line printed.

Examples:
  faultline run level2/kill-active
  faultline run level2/kill-active --bed sim --seeds 1..200
  faultline run ./my-scenario.yaml --seed 7 --json
${EXIT_HELP}`;

const SIM_HELP = `
A seed is a plan: equal seeds of one commit are equal runs, to the byte. Only
seeds that do not pass leave a record; each is printed with the command that
repeats it. Profiles: docs/simulation.md.

Examples:
  faultline sim --seeds 1..500
  faultline sim --seeds 1..20000 --keep-going --minutes 60
  faultline sim --seeds 1..20000 --keep-going --resume
${EXIT_HELP}`;

export function addRun(program: Command, shell: Shell, end: End): void {
  program
    .command("run")
    .description("Run a scenario and print its verdict.")
    .argument("<scenario>", "name of a scenario (faultline list), or path of a YAML file")
    .option("--seed <n>", "draws the plan and the clients' choices (default: drawn)", parseSeed)
    .option("--seeds <first..last>", "run each of these seeds and print a summary", parseSeeds)
    .option("--jobs <n>", "of --seeds in sim, so many at a time (default: all cores)", parseJobs)
    .addOption(
      new Option("--bed <bed>", "where to run (default: the scenario's first)").choices([
        "sim",
        "local",
      ] as const),
    )
    .option("--level <n>", "protection in place of the scenario's own: 2 or 3", parseLevel)
    .addOption(new Option("--workload <load>", "in place of the scenario's own").choices(WORKLOADS))
    .option("--boot-ms <ms>", "models a guest that boots so much longer", parseSpan, 0)
    .option("--plan <file>", "take what was drawn from this plan.json of an earlier run")
    .option("--host-command <command>", "program in place of the built host (bed local)")
    .option("--keep", "after a failure leave the cluster up, and say how to look", false)
    .option("--out <dir>", "folder for run folders, which go to <dir>/runs/", OUT_FOLDER)
    .option("--json", "print one JSON document on stdout and nothing else", false)
    .addHelpText("after", RUN_HELP)
    .action(async (scenario, options) => {
      const { runCommand } = await import("./run-command.ts");
      end(await runCommand(scenario, options, shell));
    });
}

export function addSim(program: Command, shell: Shell, end: End): void {
  program
    .command("sim")
    .description("Run seeds of random plans in simulated time until one fails.")
    .requiredOption("--seeds <first..last>", "each draws a plan of its own", parseSeeds)
    .addOption(
      new Option("--profile <profile>", "mixture of faults")
        .choices(PROFILES)
        .default("everything"),
    )
    .option("--level <n>", "protection: 2 or 3", parseLevel, 2 as const)
    .option("--jobs <n>", "so many at a time (default: all cores)", parseJobs)
    .option("--minutes <n>", "begin no seed after so long (default: no limit)", parseMinutes)
    .option("--keep-going", "go on after a seed that did not pass", false)
    .option("--resume", "go on where the same command of this commit was stopped", false)
    .option("--require-marks", "without every listed rare branch the verdict is unknown", false)
    .option("--out <dir>", "folder for the records of seeds that do not pass", OUT_FOLDER)
    .option("--json", "print one JSON document on stdout and nothing else", false)
    .addHelpText("after", SIM_HELP)
    .action(async (options) => {
      const { simCommand } = await import("./sim-command.ts");
      end(await simCommand(options, shell));
    });
}

export function addSuite(program: Command, shell: Shell, end: End): void {
  program
    .command("suite")
    .description("Run your own tap files and list the records that they leave.")
    .argument("[files...]", "tap files (default: what tap finds)")
    .option("--out <dir>", "folder for run folders, which go to <dir>/runs/", OUT_FOLDER)
    .addHelpText("after", "\nHow to write one: docs/writing-a-suite.md")
    .action(async (files, options) => {
      const { suiteCommand } = await import("./suite-command.ts");
      end(await suiteCommand(files, options, shell));
    });
}

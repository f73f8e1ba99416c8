/** `faultline worker`. */
import { type Command, InvalidArgumentError, Option } from "@commander-js/extra-typings";
import { escapeLines } from "../../../harness/support/input/escape.ts";
import { defaultJobs } from "../../../harness/support/resources.ts";
import { needingBullMq } from "../../experiments/queue/load.ts";
import type { End } from "../shared/exit-status.ts";
import { progressTo } from "../shared/progress.ts";
import { type Shell, STATUS } from "../shared/shell.ts";
import { parseDuration, parseJobs } from "../shared/values.ts";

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
      (system, earlier: readonly string[] | undefined) => [...(earlier ?? []), system],
    )
    .option("--jobs <n>", "parallel simulated runs (default: all cores)", parseJobs)
    .addOption(
      new Option("--lock-timeout <time>", "silence after which other workers take over")
        .argParser(parseLockTimeout)
        .default(10_000, "10s"),
    )
    .addHelpText("after", "\nGuide: docs/guides/campaigns.md")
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

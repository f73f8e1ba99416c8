/** Options and help of `faultline compare`. */
import { type Command, Option } from "@commander-js/extra-typings";
import { BEDS } from "../../plan/choices.ts";
import type { End } from "../shared/exit-status.ts";
import { addOption, GUEST } from "../shared/setting-options.ts";
import type { Shell } from "../shared/shell.ts";
import { SITE_FLAGS } from "../shared/site-options.ts";
import { OUT_FOLDER, parseDuration, parseSeed, parseTimes } from "../shared/values.ts";

const HELP = `
Examples:
  faultline compare level2 level3 etcd postgres --fault kill-host
  faultline compare postgres postgres-async --fault cut-site-power --rtt 40ms

Exit status:
  0 every run passed   1 a check failed, for example on lost writes
  2 a run proves nothing   3 the harness failed   4 wrong usage
  130 interrupted (the runs so far are kept)`;

export function addCompare(program: Command, shell: Shell, end: End): void {
  program
    .command("compare")
    .description("Compare downtime, lost writes and latency of several systems.")
    .argument("<systems...>", "names (see `list`) or adapter files")
    .option("--fault <fault>", "fault to inject", "kill-host")
    .option("--on <target>", "its target", "active")
    .option("--for <time>", "heal it after this time (default: never)", parseDuration)
    .option("--runs <n>", "runs of each system", parseTimes, 5)
    .option("--seed <n>", "seed of the first run", parseSeed, 1)
    .addOption(new Option("--bed <bed>", "test bed").choices(BEDS).default("local" as const))
    .option(...SITE_FLAGS.distance)
    .option(...SITE_FLAGS.rtt)
    .option(...GUEST)
    .option("--option <name=value>", "repeatable: etcd.electionMs=500", addOption)
    .option("--out <dir>", "results go to <dir>/compare/", OUT_FOLDER)
    .option("--json", "print only JSON on stdout", false)
    .addHelpText("after", HELP)
    .action(async (systems, options) => {
      const { compareCommand } = await import("./compare-command.ts");
      end(await compareCommand(systems, options, shell));
    });
}

/** Options and help of the commands that read stored files: `check`, `audit` and `trace`. */
import type { Command } from "@commander-js/extra-typings";
import { TRACE_LEGEND } from "../../reports/trace/legend.ts";
import { type End, EXIT_HELP } from "./exit-status.ts";
import { UsageError } from "./failure.ts";
import type { Shell } from "./shell.ts";
import { OUT_FOLDER, parseLines, parseSpan } from "./values.ts";

const CHECK_HELP = `
A history is one JSON object a line: reads, writes, compare-and-set, lists; of
any program (docs/record.md). A run's folder is judged again from its record
alone, and compared with the verdict that it holds.

Examples:
  faultline check my-history.ndjson
  faultline check .faultline/runs/latest --json
${EXIT_HELP}`;

const AUDIT_HELP = `
Reads only. Blocks that differ are known (a side admits it: dirty map, intent
log, a copy that holds nothing) or silent (both claim agreement: a failure).
A missing or damaged disk is unknown, disks of two clusters are broken.

Example:
  faultline audit .faultline/runs/latest/disks/a.disk \\
                  .faultline/runs/latest/disks/b.disk
${EXIT_HELP}`;

const TRACE_HELP = `
${TRACE_LEGEND}

On a terminal a text that does not fit ends in …, elsewhere every text is whole.
Filters may be joined; an event about nobody in particular passes --host. Of
--around a number is that of a row (first column), 1500ms an instant, and a word
what the first such event says: fault, heal, violation, alert, split-brain.
The exit status says whether the record could be read, whatever its verdict.

Examples:
  faultline trace .faultline/runs/latest
  faultline trace .faultline/runs/latest --around violation --lines 20
  faultline trace .faultline/runs/latest --host b --history | less -S
  faultline trace .faultline/runs/latest --link 'a>b/alink0' --json

Exit status:
  0 done   3 the record is damaged   4 wrong usage`;

export function addCheck(program: Command, shell: Shell, end: End): void {
  program
    .command("check")
    .description("Judge a recorded history, or a run's folder again.")
    .argument("<path>", "history.ndjson of any program, or a run's folder")
    .option("--budget-ms <ms>", "for all keys of a history together", parseSpan, 30_000)
    .option("--json", "print one JSON document on stdout and nothing else", false)
    .addHelpText("after", CHECK_HELP)
    .action(async (path, options) => {
      const { checkCommand } = await import("./check-command.ts");
      end(checkCommand(path, options, shell));
    });
}

export function addAudit(program: Command, shell: Shell, end: End): void {
  program
    .command("audit")
    .description("Compare the disks of two hosts block by block, whatever state they are in.")
    .argument("[disk]", "disk file of one host (default: those of the running cluster)")
    .argument("[disk]", "disk file of the other")
    .option("--cluster <name>", "which one (default: the only one that runs)")
    .option("--out <dir>", "folder of clusters and run folders", OUT_FOLDER)
    .option("--json", "print one JSON document on stdout and nothing else", false)
    .addHelpText("after", AUDIT_HELP)
    .action(async (left, right, options) => {
      if (left === undefined) {
        const { clusterAudit } = await import("./cluster-commands.ts");
        end(await clusterAudit(options, shell));
        return;
      }
      if (right === undefined) {
        throw new UsageError("one disk cannot be compared", "Name the disk of the other host too.");
      }
      const { auditCommand } = await import("./audit-command.ts");
      end(auditCommand([left, right], options, shell));
    });
}

export function addTrace(program: Command, shell: Shell, end: End): void {
  program
    .command("trace")
    .description("Print what happened in a run, one line an event.")
    .argument("<run>", "a run's folder, also of a run that was cut off")
    .option("--host <name>", "only what concerns this host, quorum service or switch")
    .option("--link <id>", "only what concerns this link: a>b/alink0")
    .option("--vm <name>", "only what concerns this VM, and its states in the columns")
    .option("--block <volume/lba>", "only what names this block: 0/70")
    .option("--around <event>", "only the rows around one: a number, an instant, a word")
    .option("--lines <n>", "of --around, so many before and after", parseLines, 10)
    .option("--history", "also what clients saw: failed operations, interruptions", false)
    .option("--all", "also what is left out because there is so much of it", false)
    .option("--wide", "whole texts, however wide the terminal is", false)
    .option("--json", "print one JSON document on stdout and nothing else", false)
    .addHelpText("after", TRACE_HELP)
    .action(async (run, options) => {
      const { traceCommand } = await import("./trace-command.ts");
      end(traceCommand(run, options, shell));
    });
}

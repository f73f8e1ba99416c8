/** Options and help of `report`. */
import type { Command } from "@commander-js/extra-typings";
import type { End } from "../shared/exit-status.ts";
import type { Shell } from "../shared/shell.ts";
import { OUT_FOLDER } from "../shared/values.ts";

const HELP = `
One run gives a page with its timeline, disk map and events. Several runs give
a table of downtime by fault and level. The file opens offline.

Examples:
  faultline report
  faultline report .faultline/runs --output nightly.html

Exit status:
  0 written, whatever the verdicts   3 a verdict is unreadable   4 wrong usage`;

export function addReport(program: Command, shell: Shell, end: End): void {
  program
    .command("report")
    .description("Write an HTML report of stored runs.")
    .argument("[folder...]", "run folders, or folders that contain them (default: the latest run)")
    .option("-o, --output <file>", "the .html file to write", `${OUT_FOLDER}/report.html`)
    .addHelpText("after", HELP)
    .action(async (folders, { output }) => {
      const { reportCommand } = await import("./report-command.ts");
      end(
        reportCommand(folders.length > 0 ? folders : [`${OUT_FOLDER}/runs/latest`], output, shell),
      );
    });
}

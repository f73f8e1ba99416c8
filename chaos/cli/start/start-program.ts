/** Declares the commands for getting started: `list`, `init`, `schema` and `doctor`. */
import { resolve } from "node:path";
import type { Command } from "@commander-js/extra-typings";
import { quoted } from "../../../harness/support/command-line.ts";
import { addOption, SITE } from "../shared/setting-options.ts";
import { type End, type Shell, STATUS } from "../shared/shell.ts";
import { JSON_ONLY, OUT_FOLDER } from "../shared/values.ts";

export function addStartCommands(program: Command, shell: Shell, end: End): void {
  program
    .command("list")
    .description("List scenarios, faults, checkers and systems.")
    .option("--system <name|file>", "show the faults, links and checkers of this system")
    .option(...JSON_ONLY)
    .action(async (options) => {
      const { listCommand } = await import("./list-command.ts");
      end(await listCommand(options, shell));
    });
  addInit(program, shell, end);
  program
    .command("schema")
    .description("Print the JSON Schema of scenario files.")
    .action(async () => {
      const { scenarioJsonSchema } = await import("../../plan/json-schema.ts");
      shell.out(scenarioJsonSchema());
    });
  program
    .command("doctor")
    .description("Check prerequisites and timing noise.")
    .option("--out <dir>", "folder for run folders, which must be writable", OUT_FOLDER)
    .option("--ssh <sites>", "check your own sites instead: b=ops@ams1,third=ops@par1")
    .option(...JSON_ONLY)
    .addHelpText(
      "after",
      "\nExit status:\n  0 built-in guests can run, even without Docker   3 a prerequisite is missing",
    )
    .action(async (options) => {
      const { doctorCommand } = await import("./doctor/diagnose.ts");
      end(await doctorCommand(options, shell));
    });
}

function addInit(program: Command, shell: Shell, end: End): void {
  program
    .command("init")
    .summary("Set up a compose file for failover tests in CI and a local cluster.")
    .description(
      "Set up a project. With --guest, write a request file, a CI workflow and a local " +
        "cluster for your compose file. Without flags, write a starter scenario, suite and workflow.",
    )
    .argument("[folder]", "the project; existing files are kept", ".")
    .option(
      "--system <file>",
      "in place of --guest: write tests that break each service of this compose file",
    )
    .option("--guest <file#services>", "protect these services of a compose file, or without # all")
    .option(
      "--option <name=value>",
      "the guest's protocol and port: client=postgres://vm:5433; repeatable",
      addOption,
    )
    .option("--level <level>", "with --guest: 1, 2 or 3 (default: 2)")
    .option(
      "--workload <file>",
      "with --guest: a .har file to draft request files from, or requests that the live cluster keeps sending",
    )
    .option(SITE[0], "with --guest: move the application to site b: b=all; repeatable", SITE[2])
    .option("--verbose", "print every note, and a tour of the live cluster")
    .action(async (folder, flags) => {
      const { system, guest, option, workload, site, level } = flags;
      if ((guest ?? option ?? workload ?? site ?? level) !== undefined) {
        const { protectCommand } = await import("./init/protect.ts");
        await protectCommand(folder, flags, shell).catch((error: unknown) => {
          if (!shell.signal.aborted) throw error;
          end(STATUS.interrupted);
        });
        return;
      }
      const project = resolve(shell.cwd, folder);
      const { writeStarter, writeStackStarter } = await import("./init/starter.ts");
      const { fitsOn, renderInit } = await import("./init/output.ts");
      const isVerbose = flags.verbose === true;
      const {
        files,
        commands,
        notes = [],
        steps = [],
      } = system === undefined
        ? writeStarter(project)
        : await writeStackStarter(project, system, shell, fitsOn(shell.outScreen, isVerbose));
      const next = [
        "Add .faultline/ (run records) to .gitignore. Then try:",
        ...(folder === "." ? [] : [`  cd ${quoted(folder)}`]),
        ...commands.map((command) => `  ${command}`),
      ];
      shell.out(renderInit({ files, notes, steps, commands: next }, shell.outScreen, isVerbose));
    });
}

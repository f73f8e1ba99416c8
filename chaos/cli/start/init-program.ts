/** The `init` and `schema` commands. */
import { resolve } from "node:path";
import type { Command } from "@commander-js/extra-typings";
import { quoted } from "../../../harness/support/command-line.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import type { Shell } from "../shared/shell.ts";

export function addInitCommands(program: Command, shell: Shell): void {
  program
    .command("init")
    .description("Write a starter scenario, suite and workflow.")
    .argument("[folder]", "the project; existing files are kept", ".")
    .option("--system <file>", "write a scenario for each service of this compose file")
    .action(async (folder, { system }) => {
      const project = resolve(shell.cwd, folder);
      const { files, commands, note } =
        system === undefined
          ? (await import("./init/starter.ts")).writeStarter(project)
          : await (await import("./init/stack-starter.ts")).writeStackStarter(
              project,
              system,
              shell,
            );
      const lines = [
        ...files.map(({ path, state }) => `${state.padEnd(8)}${path}`),
        "",
        "Add .faultline/ (run records) to .gitignore. Then try:",
        ...(folder === "." ? [] : [`  cd ${escapeControls(quoted(folder))}`]),
        ...commands.map((command) => `  ${command}`),
        ...(note === undefined ? [] : ["", note]),
      ];
      shell.out(`${lines.join("\n")}\n`);
    });
  program
    .command("schema")
    .description("Print the JSON Schema of scenario files.")
    .action(async () => {
      const { scenarioJsonSchema } = await import("../../plan/json-schema.ts");
      shell.out(scenarioJsonSchema());
    });
}

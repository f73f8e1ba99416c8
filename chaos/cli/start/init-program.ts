/** The `init` and `schema` commands. */
import { resolve } from "node:path";
import type { Command } from "@commander-js/extra-typings";
import { FAULTLINE, quoted } from "../../../harness/support/command-line.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import type { Shell } from "../shared/shell.ts";

export function addInitCommands(program: Command, shell: Shell): void {
  program
    .command("init")
    .description("Write a starter scenario, suite and workflow.")
    .argument("[folder]", "the project; existing files are kept", ".")
    .action(async (folder) => {
      const { SCENARIO_FILE, SUITE_FILE, writeStarter } = await import("./init/starter.ts");
      const files = writeStarter(resolve(shell.cwd, folder));
      const lines = [
        ...files.map(({ path, state }) => `${state.padEnd(8)}${path}`),
        "",
        "Add .faultline/ (run records) to .gitignore. Then try:",
        ...(folder === "." ? [] : [`  cd ${escapeControls(quoted(folder))}`]),
        `  ${FAULTLINE} run ${SCENARIO_FILE} --bed sim`,
        "  npm install --save-dev tap",
        `  ${FAULTLINE} suite ${SUITE_FILE}`,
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

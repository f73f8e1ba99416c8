/**
 * Adds `--env-file` and `--without` to every command that can load a compose file, and folds their
 * values into `--system` before the command runs.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Command, CommandUnknownOpts } from "@commander-js/extra-typings";
import type { SystemFlags } from "../../../harness/rig/definition.ts";
import { joinSystem, type SystemParts } from "../../../harness/support/system-flags.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { addText } from "./repeated-flags.ts";

const COMMANDS = ["run", "sim", "up", "limits", "init", "list", "replay", "shrink"];

/**
 * The flags that qualify `--system`, on every command that can load a compose file.
 * Call after adding all commands. Their actions get both flags as part of `system`.
 */
export function addSystemOptions(program: Command, cwd: string): void {
  for (const command of program.commands.filter((command) => COMMANDS.includes(command.name()))) {
    command
      .option(
        "--env-file <file>",
        "with --system, or init --guest: use this in place of .env; repeatable",
        addText,
      )
      .option("--without <services>", "compose file: leave these services out; repeatable", addText)
      .hook("preAction", (called) => qualifySystem(called, cwd));
  }
}

/**
 * Node takes the flag for its own even after the program's name, and exits first unless it was
 * started as `node --`. A shebang line cannot ask for that: BusyBox has no `env -S`, Windows no `sh`.
 */
function requireEnvFiles(paths: readonly string[], cwd: string): void {
  const missing = paths.find((path) => !existsSync(resolve(cwd, path)));
  if (missing !== undefined)
    throw new UsageError(`--env-file ${missing} does not exist`, "Check the path.");
}

/** @throws UsageError for a flag that the system cannot honour */
async function qualifySystem(command: CommandUnknownOpts, cwd: string): Promise<void> {
  const given = command.opts() as Partial<SystemParts> & SystemFlags;
  const { system, envFile, without } = given;
  const isQualified = (envFile ?? without) !== undefined;
  const hasLevel = system !== undefined && command.getOptionValueSource("level") === "cli";
  if (!isQualified && !hasLevel) return;
  const { systemOf } = await import("../../../harness/systems/registry.ts");
  const { level, stack } = systemOf({ system });
  if (hasLevel && level === 0)
    throw new UsageError(
      `${system} does not support --level`,
      "Only the pair and the pool have levels.",
    );
  if (!isQualified) return;
  const { isComposeGuest } = await import("../../../harness/guests/compose/read/name.ts");
  if (system === undefined && isComposeGuest(given.guest ?? ""))
    return qualifyApplication(command, given);
  if (system === undefined || stack === undefined) {
    const flag = envFile === undefined ? "--without" : "--env-file";
    const hint =
      given.guest === undefined ? "Add --system ./docker-compose.yml." : `Leave ${flag} out.`;
    throw new UsageError(`${flag} is for a compose file`, hint);
  }
  requireEnvFiles(envFile ?? [], cwd);
  const services = without?.flatMap((list) => list.split(",").map((service) => service.trim()));
  command.setOptionValue("system", joinSystem({ files: system, envFile, without: services }));
  for (const name of ["envFile", "without"]) command.setOptionValue(name, undefined);
}

/** For a protected service, `--without` is the short form of an option. @throws UsageError */
function qualifyApplication(
  command: CommandUnknownOpts,
  { envFile, without = [], option }: Partial<SystemParts> & SystemFlags,
): void {
  if (envFile !== undefined && command.name() !== "init")
    throw new UsageError(
      `${command.name()} --guest does not take --env-file`,
      "Set COMPOSE_ENV_FILES instead.",
    );
  if (without.length === 0) return;
  if (!["run", "sim", "limits", "init"].includes(command.name()))
    throw new UsageError(`${command.name()} --guest does not take --without`, "Leave it out.");
  const services = [option?.["without"] ?? [], ...without].flat().join(",");
  command.setOptionValue("option", { ...option, without: services });
  command.setOptionValue("without", undefined);
}

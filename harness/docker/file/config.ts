/** Reads compose files with Compose itself, which merges, interpolates and validates them. */

import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { stripVTControlCharacters } from "node:util";
import * as v from "valibot";
import { parseDocument, visit } from "yaml";
import { HarnessError } from "../../support/errors.ts";
import { escapeLines } from "../../support/input/escape.ts";
import { problemsOf } from "../../support/user-module.ts";
import { attemptWith, type Outcome } from "../command.ts";
import {
  type CommandLine,
  type Config,
  configSchema,
  type Env,
  refusePodman,
} from "./deployment.ts";

const GUIDE = "See docs/reference/compose-files.md.";
const WITHIN_MS = 60_000;

export function isComposeFile(system: string): boolean {
  return /\.ya?ml(,|$)/i.test(system);
}

/** Splits the value of `--system`: compose files and client modules, separated by commas. */
export function composePaths(system: string, cwd: string): readonly string[] {
  return system.split(/(?<=\.ya?ml|\.[cm]?[jt]s),/i).map((path) => resolve(cwd, path));
}

/**
 * Adds the override file that `docker compose up` would add to a file with a default name.
 * @throws HarnessError BAD_SCENARIO for a missing file
 */
export function withOverride(paths: readonly string[]): readonly string[] {
  const missing = paths.find((path) => !existsSync(path) || !statSync(path).isFile());
  if (missing !== undefined)
    throw new HarnessError("BAD_SCENARIO", `${missing}: there is no such file`, { hint: GUIDE });
  const [path = ""] = paths;
  if (paths.length > 1 || !/^(docker-)?compose\.ya?ml$/.test(basename(path))) return paths;
  const override = ["compose", "docker-compose"]
    .flatMap((stem) => ["yml", "yaml"].map((end) => join(dirname(path), `${stem}.override.${end}`)))
    .find(existsSync);
  return override === undefined ? paths : [path, override];
}

function run(command: CommandLine, env: Env): Promise<Outcome> {
  return attemptWith(env)(command, { withinMs: WITHIN_MS });
}

/** Finds the Compose command, without a running Docker engine. @throws HarnessError NO_DOCKER */
export async function findComposeProgram(env: Env): Promise<CommandLine> {
  let printed = "";
  for (const command of [["docker", "compose"], ["docker-compose"]] as const) {
    const { isOk, stdout, stderr } = await run([...command, "version", "--short"], env);
    if (isOk && !/^v?1\.|podman/im.test(stdout)) return command;
    printed += `${stdout}${stderr}`;
  }
  refusePodman(printed);
  throw new HarnessError("NO_DOCKER", "Docker Compose 2 or newer is not installed", {
    hint: "Install it, and check it with `docker compose version`.",
  });
}

/** Compose's JSON fails on an SSH key's path. Its YAML leaves texts such as `1e999` unquoted. */
function parseYaml(text: string): unknown {
  const document = parseDocument(text);
  visit(document, {
    Scalar(_key, node) {
      if (typeof node.value === "number" && String(node.value) !== node.source)
        node.value = node.source;
    },
  });
  return document.toJS();
}

/**
 * The values that Compose takes from the shell and from the env files of a folder. Each is empty if
 * it is not set, or if Compose cannot read those files: `readConfig` then says why.
 */
export async function readVariables(
  command: CommandLine,
  folder: string,
  names: readonly string[],
  env: Env,
): Promise<readonly string[]> {
  const probe = { image: "probe", command: names.map((name) => `\${${name}:-}`) };
  const place = ["-p", "probe", "--project-directory", folder, "-f", "-"];
  const { isOk, stdout } = await attemptWith(env)(
    [...command, ...place, "config", "--format", "json"],
    { input: JSON.stringify({ services: { probe } }), withinMs: WITHIN_MS },
  );
  if (!isOk) return [];
  const { services } = v.parse(configSchema, JSON.parse(stdout.replaceAll("$$", "$")));
  return [services["probe"]?.command ?? []].flat();
}

interface Reading {
  readonly env: Env;
  readonly redact: (text: string) => string;
  /** Further flags of `docker compose config`. */
  readonly flags?: readonly string[];
  /** Turns Compose's complaint into the error. By default the first file is called invalid. */
  readonly invalid?: (why: string) => HarnessError;
}

function invalidFile(file: string | undefined, why: string): HarnessError {
  return new HarnessError("BAD_SCENARIO", `${file} is not a valid compose file: ${why}`, {
    hint: "Check it with `docker compose config`.",
  });
}

/** @throws HarnessError BAD_SCENARIO with Compose's own complaint */
export async function readConfig(
  command: CommandLine,
  files: readonly string[],
  { env, redact, flags = [], invalid = (why) => invalidFile(files[0], why) }: Reading,
): Promise<Config> {
  const named = files.flatMap((file) => ["-f", file]);
  const asJson = await run([...command, ...named, "config", ...flags, "--format", "json"], env);
  const isYaml = !asJson.isOk && asJson.stderr.includes("MarshalJSON");
  const { isOk, stdout, stderr } = isYaml
    ? await run([...command, ...named, "config", ...flags], env)
    : asJson;
  if (!isOk) {
    const lines = stripVTControlCharacters(stderr).split("\n");
    const why = lines.filter((line) => !line.includes("level=warning")).join("\n");
    // Compose quotes the line of an env file that it cannot read.
    const cut = why.replace(/((?:failed to (?:read|load)|env file).*?: line \d+):.*/s, "$1");
    throw invalid(escapeLines(redact(cut.trim()).slice(0, 1_000)));
  }
  // The output escapes `$`, so that Compose can read it again.
  const text = stdout.replaceAll("$$", "$");
  const parsed = v.safeParse(configSchema, isYaml ? parseYaml(text) : JSON.parse(text));
  if (!parsed.success) throw invalid(redact(problemsOf(parsed.issues, "the file")));
  return parsed.output;
}

/**
 * The variables that the files use without a default, and that Compose replaces with nothing. A name
 * may be the rest of a password after a dollar sign in an env file, so do not print it unchecked.
 */
export async function readUnsetVariables(
  command: CommandLine,
  files: readonly string[],
  env: Env,
): Promise<readonly string[]> {
  const named = files.flatMap((file) => ["-f", file]);
  const { stderr } = await run([...command, ...named, "config", "--quiet"], env);
  // Compose reports them only in its warnings.
  const names = [...stderr.matchAll(/The \\?"(\w+)\\?" variable is not set/g)];
  return [...new Set(names.map(([, name = ""]) => name))].sort();
}

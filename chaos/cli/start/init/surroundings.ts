/** Tells the user which variables are missing, and where their shell or working folder decides what the project is. */
import { dirname, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import {
  findComposeProgram,
  readUnsetVariables,
  readVariables,
} from "../../../../harness/docker/file/config.ts";
import type { Env } from "../../../../harness/docker/file/deployment.ts";
import { type Model, readModel } from "../../../../harness/docker/file/model.ts";
import { type Given, sourcesOf } from "../../../../harness/docker/file/sources.ts";
import type { GuestSource } from "../../../../harness/guests/compose/read/source.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import type { Fits } from "./output.ts";

const CHOICES = ["COMPOSE_FILE", "COMPOSE_PROFILES", "COMPOSE_ENV_FILES", "COMPOSE_PATH_SEPARATOR"];

const DOLLAR_SIGN =
  "A value in an env file has a dollar sign, which Compose reads as an unset variable. Single quotes around the value prevent that.";

export async function notesOnUnset(
  { files, envFile }: Given,
  env: Env,
  fits: Fits,
): Promise<readonly string[]> {
  const program = await findComposeProgram(env);
  const command = [...program, ...envFile.flatMap((path) => ["--env-file", path])] as const;
  const unset = await readUnsetVariables(command, files, env);
  return describeUnset(unset, variablesIn({ files, envFile }, env), fits);
}

/** @param written the compose files' variables. Any other name may be part of a password. */
function describeUnset(
  unset: readonly string[],
  written: readonly string[],
  fits: Fits,
): readonly string[] {
  const names = unset.filter((name) => written.includes(name));
  const naming = (count: number): string => {
    const more = count < names.length ? ` and ${names.length - count} more` : "";
    return `Not set, and so empty: ${names.slice(0, count).join(", ")}${more}. Use .env, or give --env-file.`;
  };
  let count = names.length;
  while (count > 1 && !fits(naming(count))) count -= 1;
  return [
    ...(names.length === 0 ? [] : [naming(count)]),
    ...(names.length < unset.length ? [DOLLAR_SIGN] : []),
  ];
}

/** The names of the variables in the text of the compose files. */
function variablesIn(given: Given, env: Env): readonly string[] {
  const { text } = sourcesOf(given, env);
  return [...new Set(text.replaceAll("$$", "").match(/(?<=\$\{?)[A-Za-z_]\w*/g))].sort();
}

/**
 * The workflow runs in the project's folder, without the shell's variables.
 * @param kept those of the shell's variables that the workflow sets too
 */
export async function notesOnSurroundings(
  guest: GuestSource,
  env: Env,
  kept: Env,
  fits: Fits,
): Promise<readonly string[]> {
  const { named, listed, cwd, laterFiles } = guest;
  const folder = dirname(guest.file);
  const shown = (paths: readonly string[]): string =>
    paths.map((it) => relative(cwd, it)).join(", ");
  const later = `Faultline does not read the files that follow faultline.yml: ${shown(laterFiles)}. Put one that changes your own services before it.`;
  const unset = await readUnsetVariables(guest.compose, guest.files, env);
  const notes = [
    ...describeUnset(unset, variablesIn({ files: guest.files, envFile: [] }, env), fits),
    ...(laterFiles.length === 0 ? [] : [later]),
  ];
  const set = CHOICES.filter((name) => env[name] !== kept[name]);
  if (set.length === 0 && folder === cwd) return notes;
  const request = { files: named, envFile: [], named: listed };
  const bare = { ...env, ...Object.fromEntries(CHOICES.map((name) => [name, kept[name]])) };
  const [here, there] = await Promise.all([
    readModel({ ...request, cwd }, env),
    readModel({ ...request, cwd: folder }, bare).catch((error: unknown) => {
      if (error instanceof HarnessError) return null;
      throw error;
    }),
  ]);
  if (isDeepStrictEqual(here.config.services, there?.config.services)) return notes;
  const describe = ({ config, files }: Model): string =>
    `${Object.keys(config.services).join(", ")} from ${shown(files)}`;
  const cause = set.length === 0 ? "this folder's .env" : `your shell's ${set.join(", ")}`;
  const other = there === null ? "files that Compose refuses" : describe(there);
  const dotEnv = shown([`${folder}/.env`]);
  if (there === null || other !== describe(here))
    return [
      ...notes,
      `The workflow would test another stack, because it lacks ${cause}. Here it is ${describe(here)}, and there ${other}. Put your choices into ${dotEnv}, or into the workflow's env.`,
    ];
  const names = await variablesThatDiffer([here, env], [there, bare]);
  const settings = names.length === 0 ? "other settings" : `other values of ${names.join(", ")}`;
  return [
    ...notes,
    `The workflow lacks ${cause}, and would get ${settings}. Put them into ${dotEnv}, or give --env-file.`,
  ];
}

async function variablesThatDiffer(
  ...both: readonly [readonly [Model, Env], readonly [Model, Env]]
): Promise<readonly string[]> {
  const [[{ files }, shellEnv]] = both;
  const names = variablesIn({ files, envFile: [] }, shellEnv);
  const folder = dirname(files[0] ?? "");
  const [here = [], there = []] = await Promise.all(
    both.map(([{ compose }, env]) => readVariables(compose, folder, names, env)),
  );
  return names.filter((_, index) => here[index] !== there[index]);
}

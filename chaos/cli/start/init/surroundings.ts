/** Tells the user where their shell or working folder decides what the project is. */
import { dirname, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Env } from "../../../../harness/docker/file/deployment.ts";
import { type Model, readModel } from "../../../../harness/docker/file/model.ts";
import type { GuestSource } from "../../../../harness/guests/compose/read/source.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";

const CHOICES = ["COMPOSE_FILE", "COMPOSE_PROFILES", "COMPOSE_ENV_FILES", "COMPOSE_PATH_SEPARATOR"];

/** The workflow runs in the project's folder, without the shell's variables. */
export async function notesOnSurroundings(
  guest: GuestSource,
  env: Env,
): Promise<readonly string[]> {
  const { named, listed, cwd, laterFiles } = guest;
  const folder = dirname(guest.file);
  const shown = (paths: readonly string[]): string =>
    paths.map((it) => relative(cwd, it)).join(", ");
  const later = `Faultline does not read the files that follow faultline.yml: ${shown(laterFiles)}. Put one that changes your own services before it.`;
  const notes = laterFiles.length === 0 ? [] : [later];
  const set = CHOICES.filter((name) => env[name] !== undefined);
  if (set.length === 0 && folder === cwd) return notes;
  const request = { files: named, envFile: [], named: listed };
  const bare = { ...env, ...Object.fromEntries(CHOICES.map((name) => [name, undefined])) };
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
  return [
    ...notes,
    `The workflow would test another stack, or other settings, because it lacks ${cause}. Here it is ${describe(here)}, and there ${other}. Put your choices into ${shown([`${folder}/.env`])}, or into the workflow's env.`,
  ];
}

/** Reads the compose file that `--guest` names, and the images of the services that may be members. */
import { relative } from "node:path";
import { readEnginePlatform } from "../../../docker/engine.ts";
import { findComposeProgram, withOverride } from "../../../docker/file/config.ts";
import type { CommandLine, Env } from "../../../docker/file/deployment.ts";
import { replicasOf } from "../../../docker/file/left-out.ts";
import { type Model, readModel } from "../../../docker/file/model.ts";
import { HarnessError } from "../../../support/errors.ts";
import { escapeControls } from "../../../support/input/escape.ts";
import { requireCompose, requireEngine } from "./engine.ts";
import { fetchImage, type Image, imageOwnerOf } from "./images.ts";
import { filesOfGuest, joinGuest, resolveGuest, splitGuest } from "./name.ts";
import { problemsOfSettings } from "./refusals.ts";

export interface GuestSource extends Model {
  /** The first of `files`. Its folder is the project's. */
  readonly file: string;
  /** The files that `--guest` must name, so that it needs no `COMPOSE_FILE`. */
  readonly named: readonly string[];
  /** Where the user stands. */
  readonly cwd: string;
  /** The services after `#`. Empty for a whole stack. */
  readonly listed: readonly string[];
  /** The services that start: those of `docker compose up`, and the listed ones. */
  readonly active: readonly string[];
  /** By `imageOwnerOf`. A service whose settings are refused has none. */
  readonly images: ReadonlyMap<string, Image | HarnessError>;
  /** Of the Docker engine, such as `linux/arm64`. */
  readonly enginePlatform?: string | undefined;
  /** It is read for a run, which changes nothing of the user's project. */
  readonly isIsolated: boolean;
}

/** @throws HarnessError BAD_SCENARIO, NO_DOCKER */
export async function readSource(
  guest: string,
  env: Env,
  { cwd, isIsolated }: Pick<GuestSource, "cwd" | "isIsolated">,
): Promise<GuestSource> {
  const { listed } = splitGuest(guest);
  const typed = filesOfGuest(resolveGuest(guest, cwd));
  const usual = withOverride(typed);
  const program = await findComposeProgram(env);
  await requireCompose(program, env);
  const model = await readModel({ files: typed, envFile: [], cwd, named: listed, program }, env);
  const { files, config, redact } = model;
  const [file = ""] = files;
  requireListed(model, listed);
  const active = Object.entries(config.services).flatMap(([name, service]) =>
    replicasOf(service) > 0 ? name : [],
  );
  const owners = Object.entries(config.services)
    .filter(([name]) => (listed.length === 0 ? active : listed).includes(name))
    .filter(([name, service]) => problemsOfSettings(name, service).length === 0)
    .map(([name]) => imageOwnerOf(name, config));
  const [enginePlatform] =
    owners.length === 0 ? [] : await Promise.all([readEnginePlatform(env), requireEngine(env)]);
  const compose = [...model.compose, ...files.flatMap((path) => ["-f", path])] as const;
  const images = new Map<string, Image | HarnessError>();
  for (const owner of new Set(owners))
    images.set(owner, await fetchImage(owner, { compose, config, redact, isIsolated }, env));
  const named = files.join() === usual.join() ? typed : files;
  return { ...model, file, named, cwd, listed, active, images, enginePlatform, isIsolated };
}

/** The value of `--guest` for a command that runs in this folder. */
export function guestNameIn(
  folder: string,
  { named, listed }: Pick<GuestSource, "named" | "listed">,
): string {
  const paths = named.map((path) => relative(folder, path).replace(/^(?!\.\.\/)/, "./"));
  return joinGuest(paths.join(","), listed);
}

/** For the project of a run, where some of the cluster's own services have a profile. */
export function composeOfRun({ compose }: GuestSource): CommandLine {
  return [...compose, "--profile=*"];
}

function requireListed({ files, config, inactive }: Model, listed: readonly string[]): void {
  const unknown = listed.find((name) => !Object.hasOwn(config.services, name));
  if (unknown === undefined) return;
  const known = [...Object.keys(config.services), ...inactive].join(",");
  const message = `${files[0]} has no service "${escapeControls(unknown)}"`;
  throw new HarnessError("BAD_SCENARIO", message, {
    hint: `After #, list some of ${known}. Without #, the whole stack is protected.`,
  });
}

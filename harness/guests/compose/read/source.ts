/** Reads the compose file that `--guest` names, and the images of the services that may be members. */
import type { Redact } from "../../../docker/command.ts";
import { findComposeProgram, readConfig, withOverride } from "../../../docker/file/config.ts";
import type { CommandLine, Config, Env } from "../../../docker/file/deployment.ts";
import { replicasOf } from "../../../docker/file/left-out.ts";
import { redactorOf } from "../../../docker/file/secrets.ts";
import { HarnessError } from "../../../support/errors.ts";
import { escapeControls } from "../../../support/input/escape.ts";
import { requireCompose, requireEngine } from "./engine.ts";
import { fetchImage, type Image, imageOwnerOf } from "./images.ts";
import { splitGuest } from "./name.ts";
import { problemsOfSettings } from "./refusals.ts";

export interface GuestSource {
  /** Absolute. */
  readonly file: string;
  /** The override file beside it. */
  readonly override: string | undefined;
  /** The services after `#`. Empty for a whole stack. */
  readonly listed: readonly string[];
  /** The Compose command, with every profile on. */
  readonly compose: CommandLine;
  /** It holds secrets. */
  readonly config: Config;
  /** The services that `docker compose up` would start. */
  readonly active: readonly string[];
  /** By `imageOwnerOf`. A service whose settings are refused has none. */
  readonly images: ReadonlyMap<string, Image | HarnessError>;
  /** It is read for a run, which changes nothing of the user's project. */
  readonly isIsolated: boolean;
  readonly redact: Redact;
}

/**
 * @param guest with an absolute path
 * @throws HarnessError BAD_SCENARIO, NO_DOCKER
 */
export async function readSource(
  guest: string,
  env: Env,
  { isIsolated }: Pick<GuestSource, "isIsolated">,
): Promise<GuestSource> {
  const { file, listed } = splitGuest(guest);
  const files = withOverride([file]);
  const program = await findComposeProgram(env);
  await requireCompose(program, env);
  const compose = [...program, "--profile=*"] as const;
  const given = { files, envFile: [] };
  const config = await readConfig(compose, files, { env, redact: redactorOf(given, env) });
  const redact = redactorOf(given, env, config);
  requireListed(config, file, listed);
  const hasProfiles = Object.values(config.services).some((service) => "profiles" in service);
  const plain = hasProfiles ? await readConfig(program, files, { env, redact }) : config;
  const active = Object.entries(plain.services).flatMap(([name, service]) =>
    replicasOf(service) > 0 ? name : [],
  );
  const owners = Object.entries(config.services)
    .filter(([name]) => (listed.length === 0 ? active : listed).includes(name))
    .filter(([name, service]) => problemsOfSettings(name, service).length === 0)
    .map(([name]) => imageOwnerOf(name, config));
  if (owners.length > 0) await requireEngine(env);
  const withFiles = [...compose, ...files.flatMap((path) => ["-f", path])] as const;
  const images = new Map<string, Image | HarnessError>();
  for (const owner of new Set(owners))
    images.set(
      owner,
      await fetchImage(owner, { compose: withFiles, config, redact, isIsolated }, env),
    );
  return { file, override: files[1], listed, compose, config, active, images, isIsolated, redact };
}

function requireListed({ services }: Config, file: string, listed: readonly string[]): void {
  const unknown = listed.find((name) => !Object.hasOwn(services, name));
  if (unknown === undefined) return;
  throw new HarnessError("BAD_SCENARIO", `${file} has no service "${escapeControls(unknown)}"`, {
    hint: `After #, list some of ${Object.keys(services).join(",")}. Without #, the whole stack is protected.`,
  });
}

/**
 * Reads a user's project as `docker compose up` would: the same files, variables and profiles.
 * `--system`, `--guest` and `init` all start from this one model.
 */
import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, delimiter, dirname, join, resolve } from "node:path";
import { HarnessError } from "../../support/errors.ts";
import { isWithin } from "../../support/paths.ts";
import { noteComposeVariables } from "../../support/shell-variables.ts";
import { findComposeProgram, readConfig, readVariables, withOverride } from "./config.ts";
import type { CommandLine, Config, Env, ServiceConfig } from "./deployment.ts";
import { redactorOf } from "./secrets.ts";
import { shellVariablesOf } from "./shell-variables.ts";
import { contentOf, type Given, sourcesOf } from "./sources.ts";

/** What `init --guest` adds to a project. It is no part of the model. */
export const GENERATED_FILE = "faultline.yml";
const SHARED_MEMORY = "/dev/shm";

export interface Model {
  /** Absolute, in the order in which they are merged. */
  readonly files: readonly string[];
  /** Those that follow faultline.yml in `COMPOSE_FILE`. They adjust the cluster, and are not read. */
  readonly laterFiles: readonly string[];
  /** The Compose command that reads them so. */
  readonly compose: CommandLine;
  /** Only the services that are switched on. It holds secrets. */
  readonly config: Config;
  /** The other services of the files: their profiles are off. */
  readonly inactive: readonly string[];
  readonly redact: (text: string) => string;
}

interface Request extends Given {
  /** Where the user stands. */
  readonly cwd: string;
  /** Services that count even if their profile is off. */
  readonly named?: readonly string[];
  /** From `findComposeProgram`. */
  readonly program?: CommandLine;
}

/** It needs Compose, but no engine. @throws HarnessError BAD_SCENARIO, NO_DOCKER */
export async function readModel(request: Request, env: Env): Promise<Model> {
  const usual = withOverride(request.files);
  const { named = [], program = await findComposeProgram(env) } = request;
  const given = (await filesOfVariable(program, request, env)) ?? {
    ...request,
    files: usual,
    laterFiles: [],
  };
  const { files, laterFiles } = given;
  const plain = withEnvFiles(program, given);
  const reading = { env, redact: redactorOf(given, env) };
  const active = await readConfig(plain, files, reading);
  const isActive = (name: string): boolean => Object.hasOwn(active.services, name);
  const sources = sourcesOf(given, env);
  const wanted = named.filter((name) => !isActive(name) && sources.optional.includes(name));
  // Compose switches on a service that it is given. A flag then replaces COMPOSE_PROFILES.
  const extra =
    wanted.length === 0 ? null : await readConfig(plain, files, { ...reading, flags: wanted });
  const compose = extra === null ? plain : withProfilesOf([active, extra], plain);
  const whole = extra === null ? active : await readConfig(compose, files, reading);
  const chosen = Object.entries(whole.services).filter(
    ([name]) => isActive(name) || named.includes(name),
  );
  const names = chosen.map(([name]) => name);
  const platform = await defaultPlatformOf(program, given, env);
  const services = chosen.map(([name, service]) => {
    const needed = Object.entries(service.depends_on).filter(
      ([other, need]) => names.includes(other) || need["required"] !== false,
    );
    const defaults = platform === "" ? {} : { platform };
    return [name, { ...defaults, ...service, depends_on: Object.fromEntries(needed) }] as const;
  });
  const config = withSharedMemory({ ...whole, services: Object.fromEntries(services) });
  const inactive = sources.optional.filter((name) => !names.includes(name));
  noteComposeVariables(shellVariablesOf(given, env));
  return { files, laterFiles, compose, config, inactive, redact: redactorOf(given, env, config) };
}

function withProfilesOf(configs: readonly Config[], compose: CommandLine): CommandLine {
  const services = configs.flatMap((config) => Object.values(config.services));
  const profiles = new Set(services.flatMap((service) => service["profiles"] ?? []).map(String));
  return [...compose, ...[...profiles].map((profile) => `--profile=${profile}`)];
}

function withEnvFiles(program: CommandLine, { envFile }: Pick<Given, "envFile">): CommandLine {
  return [...program, ...envFile.flatMap((path) => ["--env-file", path])];
}

/** Asking Compose takes a process, so it is asked only if the variable may be set. */
function mayBeSet(name: string, folder: string, { envFile }: Given, env: Env): boolean {
  const paths = [...envFile, ...(env["COMPOSE_ENV_FILES"]?.split(",") ?? []), join(folder, ".env")];
  return env[name] !== undefined || paths.some((path) => contentOf(path).includes(name));
}

/** The files of `COMPOSE_FILE`, if the user has named one of them, or all. */
async function filesOfVariable(
  program: CommandLine,
  request: Request,
  env: Env,
): Promise<(Given & Pick<Model, "laterFiles">) | null> {
  const [typed = "", ...others] = request.files;
  for (const folder of new Set([request.cwd, dirname(typed)])) {
    if (!mayBeSet("COMPOSE_FILE", folder, request, env)) continue;
    const names = ["COMPOSE_FILE", "COMPOSE_PATH_SEPARATOR"];
    const compose = withEnvFiles(program, request);
    const [list = "", separator] = await readVariables(compose, folder, names, env);
    const all = list
      .split(separator || delimiter)
      .filter((path) => path !== "")
      .map((path) => resolve(folder, path));
    const end = [...all.map((path) => basename(path)), GENERATED_FILE].indexOf(GENERATED_FILE);
    const files = all.slice(0, end);
    const laterFiles = all.slice(end + 1);
    const isMeant =
      others.length === 0 ? files.includes(typed) : files.join() === request.files.join();
    if (!isMeant) continue;
    withOverride(files);
    const project = dirname(files[0] ?? "");
    const isChosen = request.envFile.length > 0 || env["COMPOSE_ENV_FILES"] !== undefined;
    if (isChosen || folder === project) return { files, laterFiles, envFile: request.envFile };
    // Compose then reads both, and that of the working folder wins.
    const envFile = [project, folder].map((place) => join(place, ".env")).filter(existsSync);
    return { files, laterFiles, envFile };
  }
  return null;
}

async function defaultPlatformOf(program: CommandLine, given: Given, env: Env): Promise<string> {
  const name = "DOCKER_DEFAULT_PLATFORM";
  const folder = dirname(given.files[0] ?? "");
  if (!mayBeSet(name, folder, given, env)) return "";
  const [platform = ""] = await readVariables(withEnvFiles(program, given), folder, [name], env);
  return platform;
}

type Mount = ServiceConfig["volumes"][number];

function hasContents(path: string): boolean {
  try {
    return statSync(path).isFile() || readdirSync(path).length > 0;
  } catch (error: unknown) {
    return (error as NodeJS.ErrnoException).code !== "ENOENT";
  }
}

/** Whether the mount is only memory. One that brings files to read stays a bound folder or file. */
function isSharedMemory(mount: Mount): boolean {
  const { type, source = "" } = mount;
  if (type !== "bind" || !isWithin(source, SHARED_MEMORY)) return false;
  if (resolve(source) === SHARED_MEMORY || !hasContents(source)) return true;
  if (mount["read_only"] === true || statSync(source).isFile()) return false;
  // As a bound folder, what a service writes there would survive a power loss.
  throw new HarnessError("BAD_SCENARIO", `${source} is memory with files in it, and is writable`, {
    hint: "Bind it with :ro to keep its files, or empty it to get a tmpfs.",
  });
}

/**
 * An empty folder in the machine's /dev/shm becomes a tmpfs. Services that bind the same
 * one share a volume of that type, unless it only enlarges their own /dev/shm.
 */
function withSharedMemory(config: Config): Config {
  const bound = Object.values(config.services).flatMap(({ volumes }) =>
    volumes.filter((mount) => isSharedMemory(mount) && mount.target !== SHARED_MEMORY),
  );
  const volumes = { ...config.volumes };
  const inMemory = (mount: Mount): Mount => {
    if (!isSharedMemory(mount)) return mount;
    const { source = "", target = "" } = mount;
    if (!bound.includes(mount) || bound.filter((other) => other.source === source).length === 1)
      return { type: "tmpfs", target };
    const name = source.slice(1).replace(/[^\w.]/g, "-");
    volumes[name] = { driver_opts: { type: "tmpfs", device: "tmpfs" } };
    return { type: "volume", source: name, target, read_only: mount["read_only"] === true };
  };
  const services = Object.entries(config.services).map(
    ([name, service]) => [name, { ...service, volumes: service.volumes.map(inMemory) }] as const,
  );
  return { ...config, services: Object.fromEntries(services), volumes };
}

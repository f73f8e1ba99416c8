/** Checks that a Docker engine answers, and names the cause if none does. */
import { spawnSync } from "node:child_process";
import { HarnessError } from "../support/errors.ts";
import { escapeLines } from "../support/input/escape.ts";
import { MIB } from "../support/input/text-file.ts";
import type { Resources } from "../support/resources.ts";
import { attemptWith } from "./command.ts";
import type { Env } from "./file/deployment.ts";

/** A local engine may first have to wake its VM. An address that drops packets never answers. */
const WITHIN_MS = { local: 20_000, tcp: 4_000 };

const NAME_WITHIN_MS = 3_000;

export const DEFAULT_PLATFORM = "DOCKER_DEFAULT_PLATFORM";

function adviceFor(complaint: string, isTcp: boolean): string {
  if (/permission denied/i.test(complaint))
    return 'Join the socket\'s group, usually with `sudo usermod -aG docker "$USER"`, and log in again. A container needs --group-add.';
  if (isTcp)
    return "Check DOCKER_HOST and the TLS variables with `docker version`. In CI, wait until the Docker service has started.";
  return "Start Docker, and check it with `docker version`. A job in a container needs the engine's socket or DOCKER_HOST.";
}

/**
 * @param otherwise a sentence for the hint, on how to do without Docker
 * @returns what `docker version` printed, and the error to throw if it failed
 */
export async function askEngine(
  env: Env,
  otherwise = "",
): Promise<{ readonly printed: string; readonly failure: HarnessError | null }> {
  const isTcp = env["DOCKER_HOST"]?.startsWith("tcp://") === true;
  const timeout = isTcp ? WITHIN_MS.tcp : WITHIN_MS.local;
  const asked = await attemptWith(env)(["docker", "version"], { withinMs: timeout });
  const { isOk, isTimedOut, isMissing, stdout, stderr } = asked;
  const printed = `${stdout}\n${stderr}`;
  if (isOk) return { printed, failure: null };
  const failure = (message: string, advice: string): HarnessError =>
    new HarnessError("NO_DOCKER", message, { hint: `${advice} ${otherwise}`.trim() });
  if (isMissing)
    return { printed, failure: failure("there is no `docker` command", "Install Docker.") };
  const [line = ""] = /^(?!WARNING).+/m.exec(stderr) ?? [];
  const complaint = escapeLines(line).slice(0, 400);
  const cause = isTimedOut ? ` within ${timeout / 1_000} s` : complaint && `: ${complaint}`;
  const message = `no Docker engine answers${cause}`;
  return { printed, failure: failure(message, adviceFor(complaint, isTcp)) };
}

/** The host name of the engine's machine, or empty. It blocks, since plans are checked that way. */
export function readEngineName(env: Env): string {
  const options = { env, encoding: "utf8", timeout: NAME_WITHIN_MS } as const;
  const { status, stdout } = spawnSync("docker", ["info", "--format={{.Name}}"], options);
  return status === 0 ? stdout.trim() : "";
}

/**
 * For commands that build or start Faultline's own images: crun does not run under emulation, and
 * a proxy would add delay. The model of a user's project has the variable's value in each service.
 * An empty value also overrides that of an env file.
 */
export function withEnginePlatform(env: Env): Env {
  return { ...env, [DEFAULT_PLATFORM]: "" };
}

/** Such as `linux/arm64`. Undefined if the engine does not say. */
export async function readEnginePlatform(env: Env): Promise<string | undefined> {
  const format = "--format={{.Server.Os}}/{{.Server.Arch}}";
  const { stdout } = await attemptWith(env)(["docker", "version", format], {
    withinMs: WITHIN_MS.local,
  });
  return /^\w+\/\w+$/.exec(stdout.trim())?.[0];
}

/** Those of the engine's machine, which may be a VM. Undefined if the engine does not say. */
export async function readEngineResources(env: Env): Promise<EngineResources | undefined> {
  const { stdout } = await attemptWith(env)(
    ["docker", "info", "--format={{.NCPU}} {{.MemTotal}} {{json .DefaultAddressPools}}"],
    {
      withinMs: WITHIN_MS.local,
    },
  );
  const [cores = 0, bytes = 0] = stdout.trim().split(" ").map(Number);
  const subnets: number = subnetsIn(stdout);
  return cores > 0 && bytes > 0 ? { cores, memoryMiB: bytes / MIB, subnets } : undefined;
}

export interface EngineResources extends Resources {
  /** How many networks its address pools can hold. */
  readonly subnets: number;
}

/** Of an engine that names no address pool. Its default bridge takes one more. */
const DEFAULT_SUBNETS = 30;

/** @param info has each pool as `{"Base":"10.0.0.0/16","Size":24}`. Those of IPv6 do not count. */
function subnetsIn(info: string): number {
  let subnets: number = 0;
  for (const [, prefix, size] of info.matchAll(/"Base":"[\d.]+\/(\d+)","Size":(\d+)/g))
    subnets += 2 ** (Number(size) - Number(prefix));
  return subnets === 0 ? DEFAULT_SUBNETS : subnets;
}

/**
 * Names the Compose project of each run, and removes its containers, networks, volumes and images.
 * A name encodes the machine and process that own it, so that a later run can tell which projects
 * are abandoned and remove those too.
 */

import { createHash, randomBytes } from "node:crypto";
import { existsSync, readdirSync, readlinkSync, rmSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { attemptWith } from "./command.ts";
import type { Env } from "./file/deployment.ts";

export const PROJECT_LABEL = "com.docker.compose.project";
const CALL_MS = 60_000;
const ATTEMPTS = 5;

/** Containers come first, since they use the others. Each listed name starts with its project's. */
const KINDS = [
  { list: ["ps", "-a", "--format", "{{.Names}}"], remove: ["rm", "-fv"] },
  { list: ["network", "ls", "--format", "{{.Name}}"], remove: ["network", "rm"] },
  { list: ["volume", "ls", "--format", "{{.Name}}"], remove: ["volume", "rm"] },
  { list: ["images", "--format", "{{.Repository}}"], remove: ["rmi"] },
] as const;

/** A process id has a meaning only on one machine, and there only in one namespace. */
function prefix(): string {
  let namespace = "";
  try {
    namespace = readlinkSync("/proc/self/ns/pid");
  } catch {
    // Not Linux.
  }
  const place = [hostname(), namespace, process.getuid?.()].join(" ");
  return `faultline-${createHash("sha256").update(place).digest("hex").slice(0, 6)}`;
}

export function newProjectName(): string {
  return `${prefix()}-${process.pid}-${randomBytes(2).toString("hex")}`;
}

/**
 * Where projects have their folders, which the engine must see. Docker's snap has a /tmp of its
 * own and may not read ~/.*, and a VM such as Colima's shares only the home folder.
 */
function rootOf({ HOME: home, PATH: path = "", ...env }: Env): string {
  if (home === undefined || !existsSync(home)) return tmpdir();
  const bin = path.split(delimiter).find((folder) => existsSync(join(folder, "docker"))) ?? "";
  const isSnap = /\/snap\/bin\/?$/.test(bin);
  const hasVm =
    /lima/.test(`${env["DOCKER_HOST"]} ${env["DOCKER_CONTEXT"]}`) ||
    [".colima", ".config/colima", ".lima"].some((folder) => existsSync(join(home, folder)));
  return isSnap || hasVm ? home : tmpdir();
}

/** Readable only by its owner. */
export function folderOf(project: string, env: Env): string {
  return join(rootOf(env), project);
}

/** Null if the call failed. */
async function docker(args: readonly string[], env: Env): Promise<readonly string[] | null> {
  const { isOk, stdout } = await attemptWith(env)(["docker", ...args], { withinMs: CALL_MS });
  return isOk ? stdout.split(/\s+/).filter(Boolean) : null;
}

function projectOf(name: string): string | undefined {
  return /^(?:localhost\/)?(faultline-[0-9a-f]{6}-\d+-[0-9a-f]{4})(?:[-_]|$)/.exec(name)?.[1];
}

/**
 * Running containers go one at a time. When several leave a network at once, an engine before 28.1
 * can miscount the network's endpoints, and then refuses to remove it until the engine restarts.
 */
async function removeContainers(names: readonly string[], env: Env): Promise<void> {
  const [{ list, remove }] = KINDS;
  if (names.length === 0) return;
  const [printed, stopped] = await Promise.all([
    docker(["version", "--format={{.Server.Version}}"], env),
    docker([...list, "--filter=status=exited", "--filter=status=created"], env),
  ]);
  const [version = "0"] = /^\d+\.\d+/.exec(printed?.[0] ?? "") ?? [];
  const countsRight = version.localeCompare("28.1", "en", { numeric: true }) >= 0;
  const together = names.filter((name) => countsRight || stopped?.includes(name));
  const removeSingly = async (): Promise<void> => {
    for (const name of names) if (!together.includes(name)) await docker([...remove, name], env);
  };
  await Promise.all([removeAll(remove, together, env), removeSingly()]);
}

/** Docker tries each name, also after a failure. */
async function removeAll(
  words: readonly string[],
  names: readonly string[],
  env: Env,
): Promise<void> {
  if (names.length > 0) await docker([...words, ...names], env);
}

/** Removes containers, networks, volumes, images and files. Returns what remains. */
export async function removeProject(project: string, env: Env): Promise<readonly string[]> {
  const isOwn = (name: string): boolean => projectOf(name) === project;
  for (let attempt = 1; ; attempt += 1) {
    const lists = await Promise.all(KINDS.map(({ list }) => docker(list, env)));
    const left = lists.flatMap((names) => names?.filter(isOwn) ?? project);
    if (left.length === 0 || attempt > ATTEMPTS) {
      rmSync(folderOf(project, env), { recursive: true, force: true });
      return [...new Set(left)];
    }
    if (attempt > 1) await sleep(200 * attempt);
    const [containers = [], ...others] = lists.map((names) => names?.filter(isOwn) ?? []);
    await removeContainers(containers, env);
    await Promise.all(
      KINDS.slice(1).map(({ remove }, index) => removeAll(remove, others[index] ?? [], env)),
    );
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error: unknown) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

/** The process that started the project has ended. */
export function isAbandoned(project: string): boolean {
  return !isRunning(Number(project.split("-")[2]));
}

/** Removes the projects of this machine whose process has ended. Returns those that are gone. */
export async function removeAbandoned(env: Env): Promise<readonly string[]> {
  const lists = await Promise.all(KINDS.map(({ list }) => docker(list, env)));
  const names = [...lists.flatMap((list) => list ?? []), ...readdirSync(rootOf(env))];
  const own = `${prefix()}-`;
  const abandoned = [...new Set(names.flatMap((name) => projectOf(name) ?? []))].filter(
    (project) => project.startsWith(own) && isAbandoned(project),
  );
  const removed: string[] = [];
  for (const project of abandoned) {
    const left = await removeProject(project, env);
    if (left.length === 0) removed.push(project);
  }
  return removed;
}

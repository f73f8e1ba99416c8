/** Finds the programs that an adapter needs. */
import { realpathSync } from "node:fs";
import { delimiter, dirname, resolve } from "node:path";
import type { StartContext } from "../../rig/definition.ts";
import { HarnessError } from "../../support/errors.ts";
import { isExecutable } from "../../support/paths.ts";
import type { Adapter } from "./adapter.ts";

type Env = StartContext["env"];

export const NOBODY = 65_534;
/** A runtime such as Java needs seconds to print a version on a busy machine. */
const VERSION_MAX_MS = 10_000;

/** The nodes' PATH. Its entries are absolute, since each node runs in a folder of its own. */
export function pathOf({ requires }: Pick<Adapter, "requires">, env: Env): string {
  const folders = [...(env["PATH"] ?? "").split(delimiter), ...(requires?.folders?.() ?? [])];
  const absolute = folders.flatMap((folder) => (folder === "" ? [] : resolve(folder)));
  // With several versions installed, the tools beside the first program are the matching ones.
  const [first] = requires?.programs ?? [];
  const found = first === undefined ? undefined : findIn(absolute, first);
  const beside = found === undefined ? [] : [dirname(realpathSync(found))];
  return [...beside, ...absolute].join(delimiter);
}

/** The absolute path of a required program. Any other word is returned as it is. */
export function resolveProgram(word: string, adapter: Pick<Adapter, "requires">, env: Env): string {
  if (adapter.requires?.programs.includes(word) !== true) return word;
  return findIn(pathOf(adapter, env).split(delimiter), word) ?? word;
}

/** @throws HarnessError SERVER_NOT_FOUND if a program is missing, too old or out of reach */
export async function installedVersion(
  adapter: Pick<Adapter, "requires" | "unprivileged">,
  env: Env,
): Promise<string | undefined> {
  if (adapter.requires === undefined) return undefined;
  const { programs, versionCommand, minVersion, install: hint } = adapter.requires;
  // Otherwise the hint would ask for an install that cannot help.
  if (process.platform !== "linux") {
    const message = `testing ${programs[0]} needs Linux, and this is ${process.platform}`;
    throw new HarnessError("SERVER_NOT_FOUND", message, { hint: "Use a Linux VM." });
  }
  const folders = pathOf(adapter, env).split(delimiter);
  const paths = programs.map((program) => {
    const found = findIn(folders, program);
    if (found !== undefined) return found;
    throw new HarnessError("SERVER_NOT_FOUND", `${program} is not on PATH`, { hint });
  });
  if (adapter.unprivileged === true && process.getuid?.() === 0) await requireReachable(paths);
  const [program = "", ...words] = versionCommand ?? [paths[0] ?? "", "--version"];
  const { stdout } = await runBriefly(findIn(folders, program) ?? program, words);
  const version = /\d+(\.\d+)+/.exec(stdout)?.[0];
  if (version === undefined || minVersion === undefined) return version;
  if (version.localeCompare(minVersion, "en", { numeric: true }) >= 0) return version;
  const message = `${programs[0]} ${version} is too old: ${minVersion} or newer is required`;
  throw new HarnessError("SERVER_NOT_FOUND", message, { hint });
}

/**
 * Runs a program, and at the limit kills it with its descendants: the child of a
 * wrapper script would otherwise keep the output open for ever.
 */
export async function runBriefly(
  program: string,
  words: readonly string[],
  limitMs = VERSION_MAX_MS,
): Promise<{ stdout: string; pid: number | undefined; wasKilled: boolean }> {
  const { execa } = await import("execa");
  const { killTree } = await import("./process-tree.ts");
  const child = execa(program, words, { reject: false, stdin: "ignore", stderr: "ignore" });
  const timer = setTimeout(() => {
    const isRunning = child.exitCode === null && child.signalCode === null;
    if (isRunning && child.pid !== undefined) killTree(child.pid);
    child.stdout.destroy();
  }, limitMs);
  const { stdout, signal } = await child;
  clearTimeout(timer);
  return { stdout, pid: child.pid, wasKilled: signal !== undefined };
}

/** The first of the paths that `nobody` cannot run or enter. Only root can ask. */
async function outOfReach(paths: readonly string[]): Promise<string | undefined> {
  const { execa } = await import("execa");
  const script = 'for path; do [ -x "$path" ] || echo "$path"; done';
  const as = { uid: NOBODY, gid: NOBODY, cwd: "/", reject: false, lines: true } as const;
  const { stdout } = await execa("/bin/sh", ["-c", script, "sh", ...paths], as);
  return Array.isArray(stdout) ? stdout[0] : undefined;
}

/** @throws HarnessError SERVER_NOT_FOUND if the nodes could not reach their data in `folder` */
export async function requireEnterable(
  adapter: Pick<Adapter, "unprivileged">,
  folder: string,
): Promise<void> {
  if (adapter.unprivileged !== true || process.getuid?.() !== 0) return;
  if ((await outOfReach([folder])) === undefined) return;
  throw new HarnessError("SERVER_NOT_FOUND", `the user nobody cannot enter ${folder}`, {
    hint: "Under root the server runs as nobody. Set TMPDIR to a folder that every user can enter.",
  });
}

/** A shell that cannot enter a folder of PATH would silently run another version instead. */
async function requireReachable(paths: readonly string[]): Promise<void> {
  const path = await outOfReach(paths);
  if (path === undefined) return;
  throw new HarnessError("SERVER_NOT_FOUND", `the user nobody cannot run ${path}`, {
    hint: "Under root the server runs as nobody. Install it in a folder that every user can enter, or run Faultline as another user.",
  });
}

function findIn(folders: readonly string[], program: string): string | undefined {
  return folders.map((folder) => resolve(folder, program)).find(isExecutable);
}

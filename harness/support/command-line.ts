/** Parts of the commands that Faultline prints for the user to paste. */
import { isAbsolute, relative } from "node:path";
import { type ManagerName, ownManager } from "./package-manager.ts";

/**
 * The npm package of that name is unrelated, and without `--no-install` npx would download and run
 * it wherever Faultline is not installed.
 */
export const NPX_FAULTLINE = "npx --no-install faultline";

export const LAUNCHERS: Readonly<Record<ManagerName, string>> = {
  npm: NPX_FAULTLINE,
  pnpm: "pnpm exec faultline",
  yarn: "yarn faultline",
};

/**
 * Where a project installs Faultline apart from its application. Workspace globs, compilers and
 * test runners skip a folder whose name starts with a dot.
 */
export const TOOL_FOLDER = ".ci/faultline";

/**
 * Starts the installed Faultline. npx refuses to run in a project that names another manager, and
 * does not look into the tool folder, which the user has put on PATH.
 */
export const FAULTLINE: string = import.meta.url.includes(`/${TOOL_FOLDER}/node_modules/`)
  ? "faultline"
  : LAUNCHERS[ownManager()];

/**
 * Runs the command that follows as root, with the caller's variables. They are named one by one,
 * because sudo-rs ignores `-E`. sudo resets PATH regardless.
 */
export const AS_ROOT = `sudo -H --preserve-env="$(bash -c 'compgen -e' | grep -vx HOME | paste -sd, -)" env "PATH=$PATH"`;

/** The variables that a command sets, and its launcher. */
const LAUNCH =
  /^((?:\w+=(?:[^\s'\\]|\\'|'[^']*')* )*)(?:npx(?: --no-install)?|pnpm exec|yarn) faultline(?= )/;

/** A replay command from a run record, which another project or release may have written. */
export function storedCommand(command: string): string {
  return command.replace(LAUNCH, (_, assignments: string) => assignments + FAULTLINE);
}

/** Quotes text so that a POSIX shell reads it as one word. */
export function quoted(word: string): string {
  return /^[A-Za-z0-9_./:=@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** The path relative to `cwd` if it lies inside, otherwise unchanged. */
export function shortPath(path: string, cwd: string): string {
  const short = relative(cwd, path);
  return short.startsWith("..") || isAbsolute(short) ? path : short;
}

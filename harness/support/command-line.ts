/** Parts of the commands that Faultline prints for the user to paste. */
import { isAbsolute, relative } from "node:path";

/**
 * Starts the installed Faultline. The npm package of that name is unrelated, and without
 * `--no-install` npx would download and run it wherever Faultline is not installed.
 */
export const FAULTLINE = "npx --no-install faultline";

/** A replay command from a run record. Version 0.1.0 stored them without `--no-install`. */
export function storedCommand(command: string): string {
  return command.replace(/^npx faultline(?= )/, FAULTLINE);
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

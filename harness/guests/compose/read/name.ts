/**
 * The name of a compose guest: `./compose.yml` for a whole stack, or `./compose.yml#app,db`. Several
 * files are separated by commas.
 */
import { resolve } from "node:path";

const NAME = /^(.*\.ya?ml(?:,[^#]*)?)(?:#([^#/]*))?$/is;

export function isComposeGuest(guest: string): boolean {
  return NAME.test(guest);
}

/** `listed` is empty for a whole stack. */
export function splitGuest(guest: string): {
  readonly file: string;
  readonly listed: readonly string[];
} {
  const [, file = "", list] = NAME.exec(guest) ?? [];
  return { file, listed: [...new Set(list?.split(",").map((name) => name.trim()))] };
}

export function joinGuest(file: string, listed: readonly string[]): string {
  return listed.length === 0 ? file : `${file}#${listed.join(",")}`;
}

export function filesOfGuest(guest: string): readonly string[] {
  return splitGuest(guest).file.split(/(?<=\.ya?ml),|,(?=\.{0,2}\/)/i);
}

/** The same name, with absolute paths. */
export function resolveGuest(guest: string, cwd: string): string {
  const files = filesOfGuest(guest).map((file) => resolve(cwd, file));
  return files.join(",") + guest.slice(splitGuest(guest).file.length);
}

/** How messages and results refer to it. */
export function shortNameOf(listed: readonly string[]): string {
  return listed.length === 0 ? "stack" : listed.join(",").slice(0, 200);
}

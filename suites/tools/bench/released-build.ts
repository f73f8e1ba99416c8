/** A build of the last release, to measure against. */
import { existsSync, mkdirSync, renameSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { packageRoot } from "../../../harness/support/package-paths.ts";

export const RELEASED = "bbc9cac5";

/** `FAULTLINE_RELEASED` names a built checkout. Otherwise one is built from git, once. */
export async function releasedRoot(
  say: (line: string) => void,
  commit = RELEASED,
): Promise<string> {
  const given = process.env["FAULTLINE_RELEASED"];
  if (given !== undefined) return resolve(given);
  const root = join(packageRoot(), ".faultline", `released-${commit}`);
  if (existsSync(root)) return root;
  say(`building ${commit} in ${root}`);
  const cwd = `${root}.partial`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  await execa("git", ["archive", "-o", join(cwd, "source.tar"), commit], { cwd: packageRoot() });
  await execa("tar", ["-xf", "source.tar"], { cwd });
  await execa("npm", ["ci", "--ignore-scripts"], { cwd });
  await execa("npm", ["run", "build"], { cwd });
  renameSync(cwd, root);
  return root;
}

/** Finds Faultline's commit and describes the machine, for the files that a run writes. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { cpus, loadavg, release } from "node:os";
import { join } from "node:path";
import { availableResources } from "../support/resources.ts";

/** Written when the package is built for installation. */
export const COMMIT_FILE = "dist/COMMIT";

/** A process keeps the code that it has loaded, so git is asked once. */
const commits = new Map<string, string>();

/** The commit of a checkout, or the one an installed package was built from, or `unknown`. */
export function commitOf(packageRoot: string): string {
  const file = join(packageRoot, COMMIT_FILE);
  const commit =
    commits.get(packageRoot) ??
    checkedOutCommit(packageRoot) ??
    (existsSync(file) ? readFileSync(file, "utf8").trim() : "unknown");
  commits.set(packageRoot, commit);
  return commit;
}

/** Ends in `-dirty` if there are uncommitted changes. Null outside a checkout. */
export function checkedOutCommit(packageRoot: string): string | null {
  const git = (...args: readonly string[]): string => gitOutput(packageRoot, args);
  // A package installed inside another repository must not report that repository's commit.
  const top = git("rev-parse", "--show-toplevel");
  const head = top !== "" && top === realpathSync(packageRoot) ? git("rev-parse", "HEAD") : "";
  if (head === "") return null;
  return git("status", "--porcelain", "--untracked-files=no") === "" ? head : `${head}-dirty`;
}

/** Empty if the command fails, as without git or outside a repository. */
export function gitOutput(cwd: string, args: readonly string[]): string {
  const { status, stdout } = spawnSync("git", args, { cwd, encoding: "utf8" });
  return status === 0 ? stdout.trim() : "";
}

export function factsOfMachine(): Readonly<Record<string, unknown>> {
  const processors = cpus();
  return {
    node: process.version,
    platform: process.platform,
    release: release(),
    arch: process.arch,
    ...availableResources(),
    machineCores: processors.length,
    cpu: processors[0]?.model ?? "unknown",
    loadAverage: loadavg(),
  };
}

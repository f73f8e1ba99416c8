/** Finds Faultline's commit and describes the machine, for the files that a run writes. */
import { execFileSync } from "node:child_process";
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
  try {
    const git = (...args: readonly string[]): string =>
      execFileSync("git", ["-C", packageRoot, ...args], {
        encoding: "utf8",
        stdio: ["ignore", "pipe", "ignore"],
      }).trim();
    // A package installed inside another repository must not report that repository's commit.
    if (git("rev-parse", "--show-toplevel") !== realpathSync(packageRoot)) return null;
    const isDirty = git("status", "--porcelain", "--untracked-files=no") !== "";
    return `${git("rev-parse", "HEAD")}${isDirty ? "-dirty" : ""}`;
  } catch {
    // No git, or no repository.
    return null;
  }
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

/** Finds what a workflow must know of the user's project: its repository and its package manager. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isFields } from "../../../../harness/record/parse.ts";
import { LAUNCHERS } from "../../../../harness/support/command-line.ts";
import { reasonOf } from "../../../../harness/support/input/text-file.ts";
import { lockedBy, managerAt } from "../../../../harness/support/package-manager.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";

export interface PackageManager {
  /** The lines of a script that installs the dependencies on a fresh machine. */
  readonly install: readonly string[];
  /** Adds the development dependency that follows it. */
  readonly add: string;
  /** Starts the installed Faultline. */
  readonly faultline: string;
}

/** All paths are absolute. */
export interface Project {
  readonly folder: string;
  /** The root of its Git repository. Without one, the project's folder. */
  readonly repository: string;
  /** The nearest folder with a package.json. */
  readonly package: string;
  /** The folder with the lock file. */
  readonly workspace: string;
  readonly manager: PackageManager;
  /** The dependencies of its package and its workspace. */
  readonly dependencies: readonly string[];
}

/** @throws UsageError if a package.json is not JSON */
export function projectAt(folder: string): Project {
  const above = foldersFrom(folder);
  const repository = above.find((path) => existsSync(join(path, ".git"))) ?? folder;
  const inside = above.slice(0, above.indexOf(repository) + 1);
  const own = inside.find((path) => existsSync(join(path, "package.json"))) ?? folder;
  const workspace = inside.find((path) => lockedBy(path).length > 0) ?? own;
  const dependencies = [own, workspace]
    .map(manifestIn)
    .flatMap((manifest) => [manifest["dependencies"], manifest["devDependencies"]])
    .flatMap((versions) => (isFields(versions) ? Object.keys(versions) : []));
  const manager = managerIn(workspace, own === workspace);
  return { folder, repository, package: own, workspace, manager, dependencies };
}

function foldersFrom(folder: string): readonly string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...foldersFrom(dirname(folder))];
}

/** Empty if there is no such file. */
function textOf(path: string): string {
  try {
    return existsSync(path) ? readFileSync(path, "utf8").trim() : "";
  } catch (error: unknown) {
    throw new UsageError(`cannot read ${path}: ${reasonOf(error)}`, "Make the file readable.");
  }
}

function manifestIn(folder: string): Readonly<Record<string, unknown>> {
  const path = join(folder, "package.json");
  const text = textOf(path);
  try {
    const manifest: unknown = JSON.parse(text || "{}");
    return isFields(manifest) ? manifest : {};
  } catch {
    throw new UsageError(`${path} is not valid JSON`, "Correct it, and run init again.");
  }
}

/** @param isRoot dependencies are added to the workspace's root, which some managers must be told */
function managerIn(workspace: string, isRoot: boolean): PackageManager {
  const { packageManager, workspaces } = manifestIn(workspace);
  const [, version] = typeof packageManager === "string" ? packageManager.split("@") : [];
  const locks = lockedBy(workspace);
  const name = managerAt(workspace);
  if (name === "pnpm") {
    const isWorkspace = isRoot && existsSync(join(workspace, "pnpm-workspace.yaml"));
    return {
      // In CI, pnpm refuses to change its lock file.
      install: [
        "corepack enable",
        ...(version === undefined ? pinOfPnpm(workspace) : []),
        "pnpm install",
      ],
      add: `pnpm add --save-dev${isWorkspace ? " --workspace-root" : ""}`,
      faultline: LAUNCHERS.pnpm,
    };
  }
  if (name === "yarn") return yarnIn(workspace, version, isRoot && workspaces !== undefined);
  const install = locks.includes("npm") ? "npm ci" : "npm install";
  return { install: [install], add: "npm install --save-dev", faultline: LAUNCHERS.npm };
}

/** Corepack would take the latest pnpm, which may refuse a project that an older one installs. */
function pinOfPnpm(workspace: string): readonly string[] {
  const installed = textOf(join(workspace, "node_modules/.modules.yaml"));
  const [, version] = /packageManager\W+pnpm@([\w.-]+)/.exec(installed) ?? [];
  return version === undefined ? [] : [`corepack install --global pnpm@${version}`];
}

function yarnIn(workspace: string, version: string | undefined, isRoot: boolean): PackageManager {
  const faultline = LAUNCHERS.yarn;
  const isClassic =
    version?.startsWith("1.") ?? !/^__metadata:/m.test(textOf(join(workspace, "yarn.lock")));
  if (isClassic) {
    const add = `yarn add --dev${isRoot ? " --ignore-workspace-root-check" : ""}`;
    return { install: ["corepack enable", "yarn install --frozen-lockfile"], add, faultline };
  }
  const install = [
    "corepack enable",
    ...(version === undefined ? ["corepack install --global yarn@4"] : []),
    // `suite` does not run under Plug'n'Play. The lock file is the same for every linker.
    "export YARN_NODE_LINKER=node-modules",
    "yarn install --immutable",
  ];
  return { install, add: "yarn add --dev", faultline };
}

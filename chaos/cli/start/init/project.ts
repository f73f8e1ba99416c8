/** Finds what a workflow must know of the user's project: its repository and its package manager. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { isFields } from "../../../../harness/record/parse.ts";
import { LAUNCHERS, TOOL_FOLDER } from "../../../../harness/support/command-line.ts";
import { reasonOf } from "../../../../harness/support/input/text-file.ts";
import { LOCK_FILES, lockedBy, managerAt } from "../../../../harness/support/package-manager.ts";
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
  /** The folder with the package.json that installs Faultline. */
  readonly package: string;
  /** The folder with the lock file. */
  readonly workspace: string;
  readonly manager: PackageManager;
  /** The dependencies of its package and its workspace. */
  readonly dependencies: readonly string[];
}

/**
 * Faultline is in the tool folder, unless the application's own package has it.
 * @throws UsageError if a package.json is not JSON
 */
export function projectAt(folder: string): Project {
  const application = packageAt(folder);
  if (application.dependencies.includes("faultline")) return application;
  const above = foldersFrom(folder);
  const tool =
    above
      .slice(0, above.indexOf(application.repository) + 1)
      .map((path) => join(path, TOOL_FOLDER))
      .find((path) => existsSync(join(path, "package.json"))) ?? join(folder, TOOL_FOLDER);
  const manager = { ...npmIn(tool), faultline: "faultline" };
  const dependencies = Object.keys(dependenciesIn(tool));
  return { ...application, package: tool, workspace: tool, manager, dependencies };
}

/** The files from which a workflow installs Faultline. Some may not exist. */
export function installFilesOf(project: Project): readonly string[] {
  return [project.package, project.workspace].flatMap((folder) => {
    const [, tarball = []] =
      /^(?:file:)?(.+\.tgz)$/.exec(String(dependenciesIn(folder)["faultline"])) ?? [];
    return ["package.json", ...LOCK_FILES.keys(), tarball]
      .flat()
      .map((file) => resolve(folder, file));
  });
}

function dependenciesIn(folder: string): Readonly<Record<string, unknown>> {
  const { dependencies, devDependencies } = manifestIn(folder);
  return {
    ...(isFields(dependencies) && dependencies),
    ...(isFields(devDependencies) && devDependencies),
  };
}

/**
 * The project with its nearest package, from which the folder's scripts import.
 * @throws UsageError if a package.json is not JSON
 */
export function packageAt(folder: string): Project {
  const above = foldersFrom(folder);
  const repository = above.find((path) => existsSync(join(path, ".git"))) ?? folder;
  const inside = above.slice(0, above.indexOf(repository) + 1);
  const own = inside.find((path) => existsSync(join(path, "package.json"))) ?? folder;
  const workspace = inside.find((path) => lockedBy(path).length > 0) ?? own;
  const dependencies = [own, workspace].flatMap((path) => Object.keys(dependenciesIn(path)));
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
  return npmIn(workspace);
}

function npmIn(workspace: string): PackageManager {
  const install = lockedBy(workspace).includes("npm") ? "npm ci" : "npm install";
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

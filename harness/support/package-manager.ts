/** Finds the package manager of the user's project, for workflows and for printed commands. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const MANAGERS = ["pnpm", "yarn", "npm"] as const;
export type ManagerName = (typeof MANAGERS)[number];

export const LOCK_FILES: ReadonlyMap<string, ManagerName> = new Map([
  ["pnpm-lock.yaml", "pnpm"],
  ["yarn.lock", "yarn"],
  ["package-lock.json", "npm"],
  ["npm-shrinkwrap.json", "npm"],
]);

interface Manifest {
  readonly packageManager?: string;
  readonly devEngines?: { readonly packageManager?: { name?: string } | { name?: string }[] };
}

/** The package managers that have a lock file in the folder. */
export function lockedBy(folder: string): readonly ManagerName[] {
  return [...LOCK_FILES].flatMap(([file, name]) => (existsSync(join(folder, file)) ? name : []));
}

/** As the nearest manifest or lock file in the repository says. Default: npm. */
export function managerAt(folder: string): ManagerName {
  const found = declaredIn(folder) ?? lockedBy(folder)[0];
  if (found !== undefined) return found;
  const isTop = dirname(folder) === folder || existsSync(join(folder, ".git"));
  return isTop ? "npm" : managerAt(dirname(folder));
}

/** Of the working directory. */
export function ownManager(): ManagerName {
  try {
    return managerAt(process.cwd());
  } catch {
    // The directory was deleted.
    return "npm";
  }
}

function declaredIn(folder: string): ManagerName | undefined {
  try {
    const text = readFileSync(join(folder, "package.json"), "utf8").trim();
    const { packageManager, devEngines } = JSON.parse(text) as Manifest;
    const declared = packageManager?.split("@")[0] ?? [devEngines?.packageManager].flat()[0]?.name;
    return MANAGERS.find((name) => name === declared);
  } catch {
    // A missing or damaged manifest declares nothing.
    return undefined;
  }
}

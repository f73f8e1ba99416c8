/** Names Faultline's image by what it is built from, so that a run can reuse it without a build. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { packageRoot } from "../../support/package-paths.ts";

/** As in the Dockerfile: a clone has a lock file and is built from source. A package has none. */
const LOCK_FILE = "package-lock.json";
const CLONE_INPUTS = [LOCK_FILE, "tsconfig.json", ".config", "chaos", "harness", "node", "reports"];
const PACKAGE_INPUTS = ["dist"];

let ownImage: string | undefined;

function listFiles(root: string, path: string): readonly string[] {
  const stats = statSync(join(root, path), { throwIfNoEntry: false });
  if (stats?.isFile()) return [path];
  if (!stats?.isDirectory()) return [];
  return readdirSync(join(root, path)).flatMap((name) => listFiles(root, `${path}/${name}`));
}

/** Copies of Faultline with the same files have the same digest, wherever they are. */
export function digestImageInputs(root: string): string {
  const inputs = existsSync(join(root, LOCK_FILE)) ? CLONE_INPUTS : PACKAGE_INPUTS;
  const files = ["Dockerfile", "package.json", ...inputs].flatMap((path) => listFiles(root, path));
  const hash = createHash("sha256");
  for (const file of files.sort()) {
    const content = readFileSync(join(root, file));
    hash.update(`${file}\0${content.length}\0`).update(content);
  }
  return hash.digest("hex").slice(0, 12);
}

export function runImage(): string {
  ownImage ??= `localhost/faultline:${digestImageInputs(packageRoot())}`;
  return ownImage;
}

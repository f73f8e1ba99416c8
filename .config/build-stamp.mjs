/**
 * Tells whether dist/ is current. A successful build leaves a stamp with two fingerprints: one of
 * everything that it read, taken before it started, and one of everything that it wrote.
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const STAMP = join(ROOT, "dist/.stamp");

const INPUTS = [
  ...["node", "harness", "chaos", "reports", "suites"],
  ...[".config", "tsconfig.json", "package.json"],
];
/** Lists the installed packages. Only its content counts, since npm may rewrite it unchanged. */
const PACKAGES = join(ROOT, "node_modules/.package-lock.json");
/** Written after the build, as are the ignore files of the package. */
const NOT_BUILT = [STAMP, join(ROOT, "dist/COMMIT")];

/** Every write changes a file's ctime, even one that keeps its size and restores its mtime. */
function describeFiles(path) {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined || NOT_BUILT.includes(path) || path.endsWith(".npmignore")) return [];
  if (!stats.isDirectory()) return [`${path} ${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`];
  return readdirSync(path).flatMap((name) => describeFiles(join(path, name)));
}

function fingerprint(paths, content = "") {
  const files = paths.flatMap((path) => describeFiles(join(ROOT, path)));
  const text = files.sort().join("\n");
  return createHash("sha256").update(text).update(content).digest("hex");
}

function readStamp() {
  if (!existsSync(STAMP)) return undefined;
  const [inputs, outputs, ...flags] = readFileSync(STAMP, "utf8").trim().split("\n");
  return { inputs, outputs, flags };
}

/**
 * Compares the tree with the last stamp. `isIntact` means that nothing has touched dist/ since.
 *
 * @param flags for the compiler. They only add output, so a build with more flags also counts.
 */
export function inspectBuild(flags) {
  const stamp = readStamp();
  const inputs = fingerprint(INPUTS, existsSync(PACKAGES) ? readFileSync(PACKAGES) : "");
  const isIntact = stamp?.outputs === fingerprint(["dist"]);
  const hasFlags = flags.every((flag) => stamp?.flags.includes(flag));
  return {
    isIntact,
    isCurrent: isIntact && hasFlags && stamp.inputs === inputs,
    removeStamp: () => rmSync(STAMP, { force: true }),
    writeStamp: () => writeFileSync(STAMP, [inputs, fingerprint(["dist"]), ...flags].join("\n")),
  };
}

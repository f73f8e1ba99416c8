/** Expands the arguments of `run` (names, globs and folders) into scenario names and files. */
import { readdirSync, statSync } from "node:fs";
import { join, normalize, resolve } from "node:path";
import { minimatch } from "minimatch";
import { FAULTLINE, quoted } from "../../../harness/support/command-line.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { SYSTEMS } from "../../../harness/systems/registry.ts";
import { scenarioNames } from "../../plan/catalogue.ts";
import { partsOfCell } from "../../plan/cells.ts";

const GLOB = /[*?[{]/;
const SCENARIO_FILE = /\.(ya?ml|json)$/;

/**
 * A plain name or file is returned as it is; loading it reports whether it exists.
 *
 * @param cells the scenarios generated for a compose file, named `<fault>/<service>`. Each is one
 *   cell of the table of services and faults that `run` prints.
 * @throws UsageError if a glob or folder holds no scenario
 */
export function expandPattern(
  pattern: string,
  cwd: string,
  cells: readonly string[] = [],
): readonly string[] {
  if (cells.some((cell) => [...partsOfCell(cell).values()].includes(pattern))) return [pattern];
  // Only with a slash, so that `*` still means the built-in scenarios.
  const own = pattern.includes("/") ? minimatch.match([...cells], pattern) : [];
  const found = own.length > 0 ? own : matches(pattern, cwd);
  const [fault = ""] = pattern.split("/");
  const alike = cells.filter((cell) => cell.startsWith(`${fault}/`));
  if (alike.length > 0 && own.length === 0 && kindOf(resolve(cwd, fault)) === null)
    throw new UsageError(`there is no cell ${JSON.stringify(pattern)}`, `Use ${alike.join(", ")}.`);
  if (found.length > 0) return found;
  throw new UsageError(
    `no scenario matches ${JSON.stringify(pattern)}`,
    "`faultline list` shows the names. Example: faultline run 'level2/*' ./scenarios",
  );
}

/** The scenarios of `--all`. Those that need an external server run only with its `--system`. */
export function allScenarios(system: string | undefined): readonly string[] {
  const others = SYSTEMS.filter(
    (definition) => definition.name !== system && definition.servers?.installed !== undefined,
  );
  return scenarioNames().filter(
    (scenario) => !others.some(({ name }) => scenario.startsWith(`${name}/`)),
  );
}

function matches(pattern: string, cwd: string): readonly string[] {
  if (pattern === "") return [];
  const names = scenarioNames();
  const kind = kindOf(resolve(cwd, pattern));
  if (kind === "file" && /\.[cm]?[jt]s$/.test(pattern)) {
    const hint = `For a tap suite, use \`${FAULTLINE} suite ${quoted(pattern)}\`.`;
    throw new UsageError(`${pattern} is code, and run takes scenarios in YAML or JSON`, hint);
  }
  if (kind === "file" || names.includes(pattern)) return [pattern];
  if (kind === "folder") return filesBelow(pattern, cwd, () => true);
  if (!GLOB.test(pattern)) {
    const group = names.filter((name) => name.startsWith(pattern.replace(/\/?$/, "/")));
    return group.length > 0 ? group : [pattern];
  }
  const glob = normalize(pattern);
  const root = glob.slice(0, glob.lastIndexOf("/", glob.search(GLOB)) + 1);
  const builtIn = minimatch.match([...names], pattern, { matchBase: true });
  // A pattern such as `*` means the built-in names, not every JSON file of the project.
  if (builtIn.length > 0 && root === "") return builtIn;
  const files = filesBelow(root, cwd, (path, partial) => minimatch(path, glob, { partial }));
  return [...builtIn, ...files];
}

function filesBelow(
  folder: string,
  cwd: string,
  accepts: (path: string, isFolder: boolean) => boolean,
): readonly string[] {
  if (kindOf(resolve(cwd, folder)) !== "folder") return [];
  return readdirSync(resolve(cwd, folder), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith(".") && name !== "node_modules")
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (!accepts(path, entry.isDirectory())) return [];
      if (entry.isDirectory()) return filesBelow(path, cwd, accepts);
      return SCENARIO_FILE.test(path) ? [path] : [];
    });
}

/** Null if the path does not exist or is not a valid path. */
export function kindOf(path: string): "file" | "folder" | null {
  try {
    return statSync(path).isDirectory() ? "folder" : "file";
  } catch {
    return null;
  }
}

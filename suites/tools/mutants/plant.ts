/** Builds a copy of the program with one mutant in it, and counts the seeds needed to catch it. */
import { execFile } from "node:child_process";
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { promisify } from "node:util";
import { build, type Plugin, transformSync } from "esbuild";
import * as v from "valibot";
import { messageOf } from "../../../harness/support/errors.ts";
import type { Edit, Mutation } from "./mutations/mutation.ts";

/** The mutated source of each file. */
export type Planted = ReadonlyMap<string, string>;

/**
 * Applies a mutation's edits in order.
 * @param read returns the source of a file in the repository
 * @throws Error if the text to change does not occur exactly once, or the result does not parse
 */
export function mutate({ name, edits }: Mutation, read: (file: string) => string): Planted {
  const planted = new Map<string, string>();
  for (const edit of edits) {
    const { file } = edit;
    planted.set(file, apply(planted.get(file) ?? read(file), edit, name));
  }
  return planted;
}

function apply(source: string, { file, find, replace }: Edit, name: string): string {
  const parts = source.split(find);
  if (parts.length !== 2) {
    throw new Error(
      `"${name}" no longer applies: its text stands ${parts.length - 1} times in ${file}`,
    );
  }
  return parts.join(replace);
}

/**
 * @returns the file as the build would make it
 * @throws Error when it cannot be parsed
 */
export function transpile(file: string, source: string): string {
  try {
    const { code } = transformSync(source, { loader: "ts", target: "es2023" });
    return code.replaceAll(/(from |import\()"(\.[^"]*)\.ts"/g, '$1"$2.js"');
  } catch (cause: unknown) {
    throw new Error(`${file}: ${messageOf(cause)}`, { cause });
  }
}

/** The built files that a mutation changes, by their path below `dist/`. */
function builtWith(root: string, mutation: Mutation): ReadonlyMap<string, string> {
  const planted = mutate(mutation, (file) => readFileSync(join(root, file), "utf8"));
  return new Map(
    [...planted].map(([file, source]) => [file.replace(/\.ts$/, ".js"), transpile(file, source)]),
  );
}

/** The bundles hold the correct code, so a mutated copy must load these modules instead. */
const BUNDLES = {
  "host.js": "../node/main.js",
  "harness/cli.js": "../../chaos/cli/main.js",
  "harness/api.js": "../../chaos/index.js",
  "harness/worker.js": "../../chaos/uses/ci/worker.js",
};

/** Folder with a runnable copy; the caller removes it. Needs a fresh build. */
export function plant(root: string, mutation: Mutation): string {
  const folder = copyProgram(root);
  plantInto(folder, root, mutation);
  return folder;
}

/** Changes a copy of the program, and returns a function that undoes it. */
export function plantInto(folder: string, root: string, mutation: Mutation): () => void {
  const built = builtWith(root, mutation);
  for (const [file, code] of built) writeFileSync(join(folder, "dist", file), code);
  return () => {
    for (const file of built.keys()) cpSync(join(root, "dist", file), join(folder, "dist", file));
  };
}

export function copyProgram(root: string): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-planted-"));
  const filter = (path: string): boolean => !/\.(map|d\.ts)$|\/bin\/harness\/./.test(path);
  cpSync(join(root, "dist"), join(folder, "dist"), { recursive: true, filter });
  cpSync(join(root, "package.json"), join(folder, "package.json"));
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  for (const [bundle, module] of Object.entries(BUNDLES)) {
    writeFileSync(join(folder, "dist/bin", bundle), `export * from "${module}";\n`);
  }
  return folder;
}

export interface HuntOptions {
  /** One for each try. */
  readonly firstSeeds: readonly number[];
  /** The most plans in one try. */
  readonly runsMax: number;
  /** The protection level of the plans. */
  readonly level: 1 | 2 | 3;
}

/**
 * Runs random plans against a mutant until one fails, once for each try (seek.ts). A broken run or
 * a crash does not count. Needs a fresh build.
 */
export async function hunt(
  root: string,
  mutation: Mutation,
  { firstSeeds, runsMax, level }: HuntOptions,
): Promise<readonly Sought[]> {
  // Inside the package, where the program finds its guests and scenarios.
  mkdirSync(join(root, ".faultline"), { recursive: true });
  const folder = mkdtempSync(join(root, ".faultline", "mutant-"));
  try {
    const seek = await bundleSeeker(root, mutation, folder);
    const args = [runsMax, level, mutation.only ?? "", ...firstSeeds].map(String);
    const env = { ...process.env, NODE_OPTIONS: "" };
    const { stdout } = await promisify(execFile)(process.execPath, [seek, ...args], { env });
    return v.parse(v.array(SOUGHT), JSON.parse(stdout));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** One bundle with the mutant in it is made and loaded faster than a copy of the program. */
async function bundleSeeker(root: string, mutation: Mutation, folder: string): Promise<string> {
  const dist = realpathSync(join(root, "dist"));
  const mutated = builtWith(root, mutation);
  const unused = new Set(mutated.keys());
  // Every file that passes the filter costs a round trip to the bundler's process.
  const filter = new RegExp([...unused].join("|"));
  const overlay: Plugin = {
    name: "mutant",
    setup: (bundler) =>
      bundler.onLoad({ filter }, ({ path, suffix }) => {
        const code = mutated.get(relative(dist, path));
        unused.delete(relative(dist, path));
        if (code === undefined || suffix === "?correct") return undefined;
        return { contents: suffix === "?mutated" ? code : facadeOf(path, code, dist) };
      }),
  };
  await build({
    entryPoints: [join(dist, "suites/tools/mutants/seek.js")],
    outdir: folder,
    bundle: true,
    splitting: true,
    packages: "external",
    platform: "node",
    format: "esm",
    plugins: [overlay],
  });
  if (unused.size > 0) throw new Error(`simulations do not load ${[...unused].join(", ")}`);
  return join(folder, "seek.js");
}

/** A module whose exports are those of the mutated file, or of the correct one (swap.ts). */
function facadeOf(path: string, code: string, dist: string): string {
  // In this format, esbuild gathers all exports in one final clause.
  const clause = /^export \{([^}]*)\};\s*$/m.exec(transformSync(code, { format: "esm" }).code);
  const names = (clause?.[1] ?? "").replaceAll(/\S+ as /g, "");
  return `
    import * as mutated from ${JSON.stringify(`${path}?mutated`)};
    import * as correct from ${JSON.stringify(`${path}?correct`)};
    import { addFacade } from ${JSON.stringify(join(dist, "suites/tools/mutants/swap.js"))};
    export let {${names}} = mutated;
    addFacade((isMutated) => ({${names}} = isMutated ? mutated : correct));`;
}

const SOUGHT = v.object({
  /** Plans run until the first failure, that one included; null: none failed. */
  runs: v.nullable(v.number()),
  /** The name of that plan. */
  name: v.string(),
  seed: v.number(),
  isShort: v.optional(v.boolean()),
  /** The checkers' finding. */
  why: v.array(v.string()),
  /** The same plan did not fail with the mutant swapped out. */
  isConfirmed: v.optional(v.boolean()),
});
export type Sought = v.InferOutput<typeof SOUGHT>;

/** A copy of the built program with one mistake in it, and how many seeds it takes to find. */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { execa } from "execa";
import ts from "typescript";
import * as v from "valibot";
import type { Edit, Mutation } from "./mutations/mutation.ts";

/** File by file, what it becomes. */
export type Planted = ReadonlyMap<string, string>;

/**
 * Applies the edits of a mutation, in their order.
 *
 * @param read source of a file of the repository
 * @throws Error when the text to change does not stand in its file exactly once, or the changed file cannot be parsed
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
  const { outputText, diagnostics = [] } = ts.transpileModule(source, {
    fileName: file,
    reportDiagnostics: true,
    compilerOptions: {
      target: ts.ScriptTarget.ES2023,
      module: ts.ModuleKind.ESNext,
      verbatimModuleSyntax: true,
      rewriteRelativeImportExtensions: true,
    },
  });
  const [first] = diagnostics;
  if (first === undefined) return outputText;
  throw new Error(`${file}: ${ts.flattenDiagnosticMessageText(first.messageText, "\n")}`);
}

/** The bundles hold the correct code, so a planted copy must load these modules instead. */
const BUNDLES = {
  "host.js": "../node/main.js",
  "harness/cli.js": "../../chaos/cli/main.js",
  "harness/api.js": "../../chaos/index.js",
  "harness/worker.js": "../../chaos/experiments/batch/worker.js",
};

/** Folder with a runnable copy; the caller removes it. Needs a fresh build. */
export function plant(root: string, mutation: Mutation): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-planted-"));
  cpSync(join(root, "dist"), join(folder, "dist"), { recursive: true });
  cpSync(join(root, "package.json"), join(folder, "package.json"));
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  const planted = mutate(mutation, (file) => readFileSync(join(root, file), "utf8"));
  for (const [file, source] of planted) {
    const built = join(folder, "dist", file.replace(/\.ts$/, ".js"));
    mkdirSync(dirname(built), { recursive: true });
    writeFileSync(built, transpile(file, source));
  }
  for (const [bundle, module] of Object.entries(BUNDLES)) {
    writeFileSync(join(folder, "dist/bin", bundle), `export * from "${module}";\n`);
  }
  return folder;
}

export interface HuntOptions {
  /** One for each try. */
  readonly firstSeeds: readonly number[];
  /** Plans in a try, at most. */
  readonly runsMax: number;
  /** Protection of the plans. */
  readonly level: 1 | 2 | 3;
  readonly only?: string | undefined;
}

/**
 * Runs drawn plans in the planted program until one fails, once for each try (seek.ts). A broken rig is no finding, and neither is a crash.
 *
 * @returns what each try came to
 */
export async function hunt(folder: string, options: HuntOptions): Promise<readonly Sought[]> {
  const { firstSeeds, runsMax, level, only = "" } = options;
  const seek = join(folder, "dist/suites/mutants/seek.js");
  const args = [runsMax, level, only, ...firstSeeds].map(String);
  const command = ["-u", "NODE_OPTIONS", process.execPath, seek, ...args];
  const { stdout, stderr } = await execa("env", command, { reject: false, stdin: "ignore" });
  const found = v.safeParse(v.array(SOUGHT), JSON.parse(stdout === "" ? "null" : stdout));
  if (found.success) return found.output;
  throw new Error(`the planted program found no end: ${stderr.slice(-500)}`);
}

const SOUGHT = v.object({
  /** Plans run until the first failure, that one included; null: none failed. */
  runs: v.nullable(v.number()),
  /** Of that plan. */
  name: v.string(),
  seed: v.number(),
  /** What the checkers said. */
  why: v.array(v.string()),
});
export type Sought = v.InferOutput<typeof SOUGHT>;

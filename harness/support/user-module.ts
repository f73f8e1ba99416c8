/**
 * Imports and validates users' modules: adapters, workloads and guests. Pass only paths that the
 * user typed. Scenarios, plans and queue jobs are data, and must never cause code to run.
 */
import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { pathToFileURL } from "node:url";
import * as v from "valibot";
import { HarnessError } from "./errors.ts";
import { MIB } from "./input/text-file.ts";

/** Ample for a bundle with its libraries. Parsing a far larger file would exhaust the heap. */
const MODULE_MIB_MAX = 32;

export interface ModuleKind {
  /** Names the kind in messages, such as `adapter`. */
  readonly noun: string;
  /** Validates the default export. */
  readonly schema: v.GenericSchema;
  /** The page that describes this kind of module. */
  readonly guide: string;
}

/** The name of something that a module defines. */
export const wordSchema = v.pipe(
  v.string(),
  v.regex(/^[a-z][a-z0-9-]{0,39}$/, "must be a word of a-z, 0-9 and -"),
);

/** Built-in names have neither a dot nor a slash. */
export function isModulePath(name: string): boolean {
  return /[./]/.test(name);
}

/**
 * Returns the default export of a JavaScript or TypeScript file, unchanged.
 *
 * @param path absolute
 * @throws HarnessError BAD_SCENARIO naming the file and each missing or wrong member
 */
export async function importUserModule<Value>(path: string, kind: ModuleKind): Promise<Value> {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) throw brokenModule(path, kind, `there is no such ${kind.noun} file`);
  if (stats.isDirectory())
    throw brokenModule(path, kind, `is a folder, but one ${kind.noun} file is needed here`);
  if (stats.size > MODULE_MIB_MAX * MIB)
    throw brokenModule(path, kind, `is larger than the limit of ${MODULE_MIB_MAX} MiB`);
  const { default: value } = await importFile(path).catch((cause: unknown) => {
    const place = path + lineOf(cause, path);
    throw brokenModule(place, kind, `cannot be imported: ${String(cause)}`, cause);
  });
  if (value === undefined) throw brokenModule(path, kind, "has no default export");
  const { issues } = v.safeParse(kind.schema, value);
  if (issues === undefined) return value as Value;
  throw brokenModule(path, kind, problemsOf(issues, `the ${kind.noun}`));
}

/** `:12`, or empty. Node gives no position for a syntax error in a module, but its checker does. */
function lineOf(cause: unknown, path: string): string {
  if (!(cause instanceof Error)) return "";
  const checked =
    cause instanceof SyntaxError
      ? spawnSync(process.execPath, ["--check", path], { encoding: "utf8", timeout: 10_000 }).stderr
      : "";
  const text = `${checked}${cause.stack}`.replaceAll(pathToFileURL(path).href, path);
  return /^:\d+/.exec(text.split(path)[1] ?? "")?.[0] ?? "";
}

export function brokenModule(
  path: string,
  { guide }: Pick<ModuleKind, "guide">,
  why: string,
  cause?: unknown,
): HarnessError {
  return new HarnessError("BAD_SCENARIO", `${path}: ${why}`, { hint: `See ${guide}.`, cause });
}

/** Node 20 cannot import TypeScript, so jiti removes the types. It does not check them. */
export async function importFile(path: string): Promise<Readonly<Record<string, unknown>>> {
  if (!/\.[cm]?ts$/.test(path))
    return (await import(pathToFileURL(path).href)) as Record<string, unknown>;
  const { createJiti } = await import("jiti");
  return createJiti(import.meta.url, { fsCache: false, interopDefault: false }).import(path);
}

/** @param whole names the value that was validated */
export function problemsOf(issues: readonly v.BaseIssue<unknown>[], whole: string): string {
  const describe = (issue: v.BaseIssue<unknown>): string => {
    const { expected, input, message } = issue;
    const field = v.getDotPath(issue) ?? whole;
    if (expected === "never") return `${field} is an unknown field`;
    if (input === undefined) return `${field} is missing`;
    return `${field}${message.startsWith("Invalid") ? ":" : ""} ${message}`;
  };
  return issues.map(describe).join("; ");
}

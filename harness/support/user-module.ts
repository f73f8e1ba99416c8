/**
 * Imports and validates users' modules: adapters, workloads and guests. Pass only paths that the
 * user typed. Scenarios, plans and queue jobs are data, and must never cause code to run.
 */
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import * as v from "valibot";
import { HarnessError } from "./errors.ts";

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
  if (!existsSync(path)) throw brokenModule(path, kind, `there is no such ${kind.noun} file`);
  const { default: value } = await importFile(path).catch((cause: unknown) => {
    throw brokenModule(path, kind, `cannot be imported: ${String(cause)}`, cause);
  });
  if (value === undefined) throw brokenModule(path, kind, "has no default export");
  const { issues } = v.safeParse(kind.schema, value);
  if (issues === undefined) return value as Value;
  throw brokenModule(path, kind, problemsOf(issues, `the ${kind.noun}`));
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

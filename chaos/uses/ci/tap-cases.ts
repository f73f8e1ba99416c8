/** Reads tap's output as test cases, and tells a failure from a test that proved nothing. */
import { Parser, type Result } from "tap-parser";
import * as v from "valibot";
import { HARNESS_ERRORS } from "../../../harness/support/errors.ts";
import type { TestCase } from "../../../reports/ci/summary.ts";
import { GATES_OPERATOR } from "../../run/suite/assert-gates.ts";
import { titler } from "../../run/suite/test-log.ts";

/** The name of a case that belongs to none of its file's tests. */
export const WHOLE_FILE = "whole file";

export interface TapCase extends TestCase {
  /** It reports tap's timeout of a test. */
  readonly isTimeout?: true;
  /** It expected the value `pass`, and found `unknown`. */
  readonly foundUnknown?: true;
}

const optional = <Schema extends v.GenericSchema>(schema: Schema) =>
  v.fallback(v.optional(schema), undefined);

/** The other diagnostics of a crashed file can include its environment, and so CI secrets. */
const diagnosticsSchema = v.object({
  at: optional(v.object({ fileName: v.string(), lineNumber: v.number() })),
  stack: optional(v.string()),
  // Node's AssertionError has a field of this name too, which holds a setting.
  diff: optional(v.pipe(v.string(), v.includes("\n"))),
  exitCode: optional(v.number()),
  signal: optional(v.string()),
  expired: optional(v.string()),
  thrown: optional(v.object({ message: v.literal("timeout!") })),
  type: optional(v.string()),
  code: optional(v.string()),
  operator: optional(v.string()),
  verdict: optional(v.picklist(["fail", "unknown", "broken"])),
});
type Diagnostics = v.InferOutput<typeof diagnosticsSchema>;

/** The errors that blame the test or the system. Any other means that Faultline could not run. */
const ERROR_VERDICTS: Readonly<Record<string, TestCase["status"]>> = {
  BAD_SCENARIO: "fail",
  BAD_REQUESTS: "fail",
  NO_CONVERGENCE: "fail",
  WORKLOAD_FAILED: "unknown",
};

/** One case for each assertion, grouped by the outermost subtest, which is the tap file. */
export function casesFromTap(text: string): readonly TapCase[] {
  const cases: TapCase[] = [];
  const parser = new Parser();
  collect(parser, [], cases);
  parser.end(text);
  return cases;
}

function collect(parser: Parser, path: readonly string[], cases: TapCase[]): void {
  const titleOf = path.length === 0 ? (file: string) => file : titler();
  let subtest: TapCase[] = [];
  let opened: { readonly name: string; readonly title: string } | null = null;
  const flush = (): void => {
    for (const test of subtest) cases.push(test);
    subtest = [];
    opened = null;
  };
  parser.on("child", (child: Parser) => {
    opened = { name: child.name, title: titleOf(child.name) };
    collect(child, [...path, opened.title], subtest);
  });
  parser.on("assert", (result: Result) => {
    const diagnostics = v.parse(diagnosticsSchema, result.diag ?? {});
    // After a timeout, the line that closes a file may have another name.
    const isClosing = path.length === 0 || opened?.name === result.name;
    const name = opened !== null && isClosing ? opened.title : result.name;
    const isOwnTimeout = path.length > 0 && diagnostics.expired !== undefined;
    const isExplained = !isOwnTimeout && explains(subtest, result, diagnostics);
    flush();
    if (!isExplained) cases.push(toCase([...path, name], result, diagnostics));
  });
  parser.on("complete", flush);
}

/** The line that closes a subtest matters only if it adds something, such as a crash. */
function explains(subtest: readonly TapCase[], result: Result, diagnostics: Diagnostics): boolean {
  if (result.ok) return subtest.length > 0;
  const { signal, exitCode = 1 } = diagnostics;
  const hasCrashed = signal !== undefined || exitCode > 1;
  return subtest.some(
    ({ status }) => status === "fail" || (!hasCrashed && status !== "pass" && status !== "skipped"),
  );
}

function toCase(
  [group = "", ...names]: readonly string[],
  result: Result,
  diagnostics: Diagnostics,
): TapCase {
  const label = { group, name: names.join(" > ") || WHOLE_FILE };
  const directive = result.skip || result.todo;
  if (directive) return { ...label, status: "skipped", why: directive === true ? [] : [directive] };
  if (result.ok) return { ...label, status: "pass", why: [] };
  const { diff = "", exitCode, signal, expired, thrown } = diagnostics;
  const changes = diff.split("\n").filter((line) => !/^(@@ .* @@)?$/.test(line));
  const why = [
    result.name,
    ...changes,
    ...placeIn(group, diagnostics),
    ...(exitCode === undefined ? [] : [`exitCode: ${exitCode}`]),
    ...(signal === undefined ? [] : [`signal: ${signal}`]),
  ];
  return {
    ...label,
    status: statusOf(diagnostics),
    why,
    ...(names.length > 0 && (expired ?? thrown) !== undefined && { isTimeout: true }),
    ...(changes.slice(2).join() === "-pass,+unknown" && { foundUnknown: true }),
  };
}

/** An error may come from a library. The line of the test file that called it says more. */
function placeIn(file: string, { at, stack = "" }: Diagnostics): readonly string[] {
  const frames = [...stack.matchAll(/^(?:.*? \()?(.*):(\d+):\d+\)?$/gm)];
  const [, , line] = frames.find(([, path]) => path === file) ?? [];
  if (at?.fileName !== file && line !== undefined) return [`at ${file}:${line}`];
  return at === undefined ? [] : [`at ${at.fileName}:${at.lineNumber}`];
}

/** tap copies the fields of a thrown error into its diagnostics. */
function statusOf({ operator, verdict, type, code = "" }: Diagnostics): TestCase["status"] {
  if (operator === GATES_OPERATOR) return verdict ?? "fail";
  if (type !== "HarnessError" || !Object.hasOwn(HARNESS_ERRORS, code)) return "fail";
  return ERROR_VERDICTS[code] ?? "broken";
}

/** Reads the TAP output of a user's suite as test cases. */
import { Parser, type Result } from "tap-parser";
import { stringify } from "yaml";
import type { TestCase } from "../../../reports/ci/summary.ts";

/** One case for each assertion, grouped by the outermost subtest, which is the tap file. */
export function casesFromTap(text: string): readonly TestCase[] {
  const cases: TestCase[] = [];
  const parser = new Parser();
  collect(parser, [], cases);
  parser.end(text);
  return cases;
}

function collect(parser: Parser, path: readonly string[], cases: TestCase[]): void {
  let subtest: TestCase[] = [];
  const flush = (): void => {
    for (const test of subtest) cases.push(test);
    subtest = [];
  };
  parser.on("child", (child: Parser) => collect(child, [...path, child.name], subtest));
  parser.on("assert", (result: Result) => {
    // The line that closes a subtest matters only if it adds something, such as a crash.
    const isExplained = subtest.some(({ status }) => result.ok || status === "fail");
    flush();
    if (!isExplained) cases.push(toCase([...path, result.name], result));
  });
  parser.on("complete", flush);
}

function toCase([group = "", ...names]: readonly string[], result: Result): TestCase {
  const label = { group, name: names.join(" > ") || "whole file" };
  const directive = result.skip || result.todo;
  if (directive) return { ...label, status: "skipped", why: directive === true ? [] : [directive] };
  if (result.ok) return { ...label, status: "pass", why: [] };
  // The other diagnostics of a crashed file can include its environment, and so CI secrets.
  const { diff, at, exitCode, signal } = (result.diag ?? {}) as Record<string, unknown>;
  const details = stringify({ diff, at, exitCode, signal }).trimEnd().split("\n");
  return {
    ...label,
    status: "fail",
    why: [result.name, ...details.filter((line) => line !== "{}")],
  };
}

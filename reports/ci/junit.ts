/** Renders a command's results as JUnit XML, with one `testsuite` for each scenario or tap file. */

import { caveatText, failuresOf, figuresOf } from "../model/figures.ts";
import { formatBlocks, formatMs } from "../model/format.ts";
import { groupBy } from "../model/lists.ts";
import { storyTexts } from "../model/stories.ts";
import { plainText, xmlText } from "../support/escape.ts";
import { casesOf } from "./cases.ts";
import type { RunSummary, TestCase } from "./summary.ts";

const ELEMENT = {
  pass: null,
  fail: "failure",
  unknown: "error",
  broken: "error",
  skipped: "skipped",
} as const;

export function renderJunit(summary: RunSummary): string {
  const cases = withUniqueNames(casesOf(summary));
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="faultline ${summary.command}" ${totals(cases)}>`,
    ...[...groupBy(cases, ({ group }) => group)].flatMap(([name, group]) => [
      `  <testsuite name="${xmlText(name)}" ${totals(group)} skipped="${count(group, "skipped")}">`,
      ...group.flatMap(testCase),
      "  </testsuite>",
    ]),
    "</testsuites>\n",
  ].join("\n");
}

/** GitLab shows only the first of several cases with one name. */
function withUniqueNames(cases: readonly TestCase[]): readonly TestCase[] {
  const repeats = new Map<string, number>();
  return cases.map((test) => {
    const base = plainText(`${test.group}, ${test.name}`);
    let name = base;
    while (repeats.has(name)) {
      repeats.set(base, (repeats.get(base) ?? 1) + 1);
      name = `${base} (${repeats.get(base)})`;
    }
    repeats.set(name, 1);
    return { ...test, name };
  });
}

function count(cases: readonly TestCase[], element: string): number {
  return cases.filter(({ status }) => ELEMENT[status] === element).length;
}

/** Without `skipped`, which Jenkins's xUnit schema allows only on a `testsuite`. */
function totals(cases: readonly TestCase[]): string {
  const bad = `failures="${count(cases, "failure")}" errors="${count(cases, "error")}"`;
  return `tests="${cases.length}" ${bad} ${time(cases)}`;
}

function time(cases: readonly TestCase[]): string {
  const ms = cases.reduce((sum, { run }) => sum + (run?.tookMs ?? 0), 0);
  return `time="${(ms / 1_000).toFixed(3)}"`;
}

function testCase(test: TestCase): readonly string[] {
  const { group, name, status, why, replay, run } = test;
  const element = ELEMENT[status];
  const message = `message="${xmlText(why[0] ?? status)}"`;
  const body: string[] = [];
  if (element === "skipped") body.push(`<skipped ${message}/>`);
  else if (element !== null) {
    const story = run === undefined ? [] : storyTexts(run.verdict);
    const text = [...story, ...why, ...(replay === undefined ? [] : [`replay: ${replay}`])].map(
      xmlText,
    );
    body.push(`<${element} type="${status}" ${message}>${text.join("\n")}</${element}>`);
  }
  if (run !== undefined) {
    const { downtimeMs, peakBlocks, caveats } = figuresOf(run.verdict);
    const tested = run.verdict.tested?.summary;
    const failed = failuresOf(run.verdict)?.join(", ");
    const own = [tested && `exercised: ${tested}`, failed && `failed requests: ${failed}`].flatMap(
      (line) => line || [],
    );
    const downtime = `downtime: ${formatMs(downtimeMs)}`;
    const text = [
      run.title,
      downtime,
      ...(peakBlocks === null ? [] : [`peak divergence: ${formatBlocks(peakBlocks)}`]),
      ...own,
      ...caveats.map(caveatText),
      `record: ${run.record}`,
    ].map(xmlText);
    body.push(`<system-out>${text.join("\n")}</system-out>`);
  }
  return [
    `    <testcase classname="${xmlText(group)}" name="${xmlText(name)}" ${time([test])}>`,
    ...body.map((line) => `      ${line}`),
    "    </testcase>",
  ];
}

/** JUnit XML with one `testsuite` for each scenario or tap file. */

import { caveatsOf, downtimeMs, formatMs, groupBy } from "../model/figures.ts";
import { xmlText } from "../support/escape.ts";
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
  const cases = casesOf(summary);
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites name="faultline ${summary.command}" ${totals(cases)}>`,
    ...[...groupBy(cases, ({ group }) => group)].flatMap(([name, group]) => [
      `  <testsuite name="${xmlText(name)}" ${totals(group)}>`,
      ...group.flatMap(testCase),
      "  </testsuite>",
    ]),
    "</testsuites>\n",
  ].join("\n");
}

function totals(cases: readonly TestCase[]): string {
  const count = (element: string): number =>
    cases.filter(({ status }) => ELEMENT[status] === element).length;
  const bad = `failures="${count("failure")}" errors="${count("error")}"`;
  return `tests="${cases.length}" ${bad} skipped="${count("skipped")}" ${time(cases)}`;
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
    const text = [...why, ...(replay === undefined ? [] : [`replay: ${replay}`])].map(xmlText);
    body.push(`<${element} type="${status}" ${message}>${text.join("\n")}</${element}>`);
  }
  if (run !== undefined) {
    const downtime = `downtime: ${formatMs(downtimeMs(run.verdict))}`;
    const text = [run.title, downtime, ...caveatsOf(run.verdict), `record: ${run.record}`].map(
      xmlText,
    );
    body.push(`<system-out>${text.join("\n")}</system-out>`);
  }
  return [
    `    <testcase classname="${xmlText(group)}" name="${xmlText(name)}" ${time([test])}>`,
    ...body.map((line) => `      ${line}`),
    "    </testcase>",
  ];
}

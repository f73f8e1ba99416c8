/** Flat TAP version 14 with YAML diagnostics for each case that did not pass. */
import { stringify } from "yaml";
import { plainText, tapText } from "../support/escape.ts";
import { casesOf } from "./cases.ts";
import type { RunSummary, TestCase } from "./summary.ts";

export function renderTap(summary: RunSummary): string {
  const cases = casesOf(summary);
  return ["TAP version 14", `1..${cases.length}`, ...cases.map(testPoint), ""].join("\n");
}

function testPoint({ group, name, status, why, replay, run }: TestCase, index: number): string {
  const point = `ok ${index + 1} - ${tapText(`${group}, ${name}`)}`;
  if (status === "pass") return point;
  if (status === "skipped") return `${point} # SKIP ${tapText(why.join("; "))}`;
  const details = { verdict: status, why: why.map(plainText), replay, record: run?.record };
  const yaml = `---\n${stringify(details, { lineWidth: 0 })}...`;
  return `not ${point}\n${yaml.replaceAll(/^/gm, "  ")}`;
}

/** The catalogue of built-in scenarios, and of the parts that a scenario can name. */
import { loadScenario, scenarioNames } from "../../../chaos/plan/catalogue.ts";
import type { Scenario } from "../../../chaos/plan/scenario.ts";
import { CHECKERS } from "../../../harness/check/registry.ts";
import { GUESTS } from "../../../harness/guests/registry.ts";
import { SYSTEMS } from "../../../harness/systems/registry.ts";
import { WORKLOADS } from "../../../harness/workload/registry.ts";
import { markdownText } from "../../../reports/support/escape.ts";
import { faultReference } from "./faults.ts";
import { blocks, code, table } from "./markdown.ts";

const codes = (words: readonly string[]): string => [...new Set(words)].map(code).join(", ");

export function catalogue(): string {
  const scenarios = scenarioNames().map((name) => loadScenario(name));
  const groupOf = ({ name }: Scenario): string => name.split("/")[0] ?? name;
  const groups = [...new Set(scenarios.map(groupOf))].flatMap((group) => [
    `### ${group}`,
    table(
      ["Scenario", "What happens", "Steps", "Expected"],
      scenarios.filter((it) => groupOf(it) === group).map(scenarioRow),
    ),
  ]);
  return blocks("## Scenarios", ...groups, faultReference(), ...parts());
}

function scenarioRow({ name, title, steps, beds, converge, expect }: Scenario): readonly string[] {
  const { violations = [], intendedOutage } = expect;
  const expected = [
    code(converge),
    ...(violations.length === 0 ? [] : [`violates ${codes(violations)}`]),
    ...(intendedOutage === undefined ? [] : ["an outage"]),
  ];
  return [
    `[${name}](../../chaos/scenarios/${name}.yaml)`,
    markdownText(title) + (beds.length === 1 ? ` (${codes(beds)} only)` : ""),
    codes(
      steps.map((step) => ("fault" in step ? step.fault : "wait" in step ? "wait" : step.operator)),
    ),
    expected.join("; "),
  ];
}

function parts(): readonly string[] {
  return [
    "## Systems",
    table(
      ["System", "Description", "Options"],
      SYSTEMS.map((it) => [code(it.name), it.summary, codes(Object.keys(it.options))]),
    ),
    "## Guests",
    table(
      ["Guest", "Description", "Beds"],
      GUESTS.map((it) => [code(it.name), it.summary, codes(it.beds)]),
    ),
    "## Workloads",
    table(
      ["Workload", "Description", "Needs", "Options", "Checks"],
      WORKLOADS.map(({ name, summary = "", needs = [], options = {}, checkers = [] }) => [
        code(name),
        summary,
        codes(needs),
        Object.entries(options)
          .map(([option, values]) => `${code(option)}: ${[values].flat().join(", ")}`)
          .join("; "),
        checkers
          .map((it) => code(it.name) + (it.summary === undefined ? "" : `: ${it.summary}`))
          .join("; "),
      ]),
    ),
    "## Checks",
    table(
      ["Check", "Passes if"],
      CHECKERS.map((it) => [code(it.name), it.summary]),
    ),
  ];
}

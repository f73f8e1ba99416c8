import { SYSTEMS, systemOf } from "../../../harness/systems/registry.ts";
import { GUESTS } from "../../../harness/systems/vm/guests/registry.ts";
import { wrap } from "../../../reports/support/screen.ts";
import { describeFaults } from "../../faults/registry.ts";
import { loadScenario, scenarioNames } from "../../plan/catalogue.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

/** @throws HarnessError BAD_SCENARIO if a built-in scenario is invalid */
export function listCommand(options: { readonly json: boolean }, shell: Shell): number {
  const scenarios = scenarioNames().map((name) => {
    const scenario = loadScenario(name);
    const { name: system, level = scenario.level } = systemOf(scenario);
    return { name, title: scenario.title, level, beds: scenario.beds, system };
  });
  const faults = describeFaults().map(({ fault, summary }) => ({ fault, summary }));
  const systems = SYSTEMS.map(({ name, summary, options: own, contenders = {} }) => {
    return { name, summary, options: Object.keys(own), compare: Object.keys(contenders) };
  });
  const guests = GUESTS.map(({ name, summary, beds }) => ({ name, summary, beds }));
  if (options.json) {
    shell.out(`${JSON.stringify({ schema: 1, scenarios, faults, systems, guests }, null, 2)}\n`);
    return STATUS.done;
  }
  const { width } = shell.outScreen;
  const rows = (items: readonly { readonly name: string; readonly text: string }[]): string => {
    const column = Math.max(...items.map(({ name }) => name.length)) + 4;
    return items
      .map(({ name, text }) => {
        const [first = "", ...rest] = wrap(text, width - column);
        const margin = " ".repeat(column);
        return [`  ${name.padEnd(column - 2)}${first}`, ...rest.map((line) => margin + line)].join(
          "\n",
        );
      })
      .join("\n");
  };
  const listed = scenarios.map(({ name, title, level, beds }) => {
    const notes = [
      ...(level === 0 || name.includes(`level${level}`) || name.startsWith("any/")
        ? []
        : [`Level ${level}`]),
      ...(beds.length === 1 ? [`${beds[0]} only`] : []),
    ];
    return { name, text: notes.length === 0 ? title : `${title} (${notes.join(", ")})` };
  });
  const broken = faults.map(({ fault, summary }) => ({ name: fault, text: summary }));
  const tested = systems.map(({ name, summary, options: own, compare }) => {
    const settings = own.length === 0 ? "" : `; options: ${own.join(", ")}`;
    return { name, text: `${summary}${settings}; in compare: ${compare.join(", ")}` };
  });
  const hosted = guests.map(({ name, summary }) => ({ name, text: summary }));
  shell.out(
    `Scenarios:\n${rows(listed)}\n\nFaults:\n${rows(broken)}\n\nSystems:\n${rows(tested)}\n\nGuests:\n${rows(hosted)}\n`,
  );
  return STATUS.done;
}

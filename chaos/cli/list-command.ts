import { wrap } from "../../reports/screen.ts";
import { describeFaults } from "../faults/registry.ts";
import { loadScenario, scenarioNames } from "../plan/catalogue.ts";
import { type Shell, STATUS } from "./shell.ts";

/** @throws HarnessError BAD_SCENARIO if a built-in scenario is invalid */
export function listCommand(options: { readonly json: boolean }, shell: Shell): number {
  const scenarios = scenarioNames().map((name) => {
    const { title, level, beds } = loadScenario(name);
    return { name, title, level, beds };
  });
  const faults = describeFaults().map(({ fault, summary }) => ({ fault, summary }));
  if (options.json) {
    shell.out(`${JSON.stringify({ schema: 1, scenarios, faults }, null, 2)}\n`);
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
      ...(name.includes(`level${level}`) ? [] : [`Level ${level}`]),
      ...(beds.length === 1 ? [`${beds[0]} only`] : []),
    ];
    return { name, text: notes.length === 0 ? title : `${title} (${notes.join(", ")})` };
  });
  const broken = faults.map(({ fault, summary }) => ({ name: fault, text: summary }));
  shell.out(`Scenarios:\n${rows(listed)}\n\nFaults:\n${rows(broken)}\n`);
  return STATUS.done;
}

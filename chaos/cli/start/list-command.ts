import { CHECKERS } from "../../../harness/check/registry.ts";
import { isExternal } from "../../../harness/record/level.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { loadSystem, SYSTEMS, systemOf } from "../../../harness/systems/registry.ts";
import { GUESTS } from "../../../harness/systems/vm/guests/registry.ts";
import { FILE_WORKLOAD, HTTP_WORKLOAD, WORKLOADS } from "../../../harness/workload/registry.ts";
import { STORAGE } from "../../../node/core/pool/contract.ts";
import { wrap } from "../../../reports/support/screen.ts";
import { faultsOf } from "../../faults/custom.ts";
import { describeFaults } from "../../faults/registry.ts";
import { loadScenario, scenarioNames } from "../../plan/catalogue.ts";
import { parseClusterSpec } from "../../plan/topology.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

/** @throws HarnessError BAD_SCENARIO if a built-in scenario is invalid */
export async function listCommand(
  options: { readonly json: boolean; readonly system?: string | undefined },
  shell: Shell,
): Promise<number> {
  const choice =
    options.system === undefined
      ? {}
      : { system: await loadSystem(options.system, shell.cwd, shell.env) };
  const checkers = [...CHECKERS, ...(systemOf(choice).checkers ?? [])].map(
    ({ name, summary = "" }) => ({ name, summary }),
  );
  const scenarios = scenarioNames().map((name) => {
    const scenario = loadScenario(name);
    const { name: system, level = scenario.level } = systemOf(scenario);
    return { name, title: scenario.title, level, beds: scenario.beds, system };
  });
  const { applying, links } = partsOf(choice);
  const faults = describeFaults(applying).map(({ fault, summary }) => ({ fault, summary }));
  const systems = SYSTEMS.map(({ name, summary, options: own, contenders = {} }) => {
    return { name, summary, options: Object.keys(own), compare: Object.keys(contenders) };
  });
  const guests = GUESTS.map(({ name, summary, beds }) => ({ name, summary, beds }));
  const workloads = [...WORKLOADS, HTTP_WORKLOAD, FILE_WORKLOAD].map((workload) => {
    const { name, summary = name, needs = [], options: own = {} } = workload;
    return { name, summary, needs, options: Object.keys(own) };
  });
  if (options.json) {
    shell.out(
      `${JSON.stringify({ schema: 1, scenarios, faults, links, checkers, systems, guests, workloads }, null, 2)}\n`,
    );
    return STATUS.done;
  }
  const rows = (items: readonly Row[]): string => tableOf(items, shell.outScreen.width);
  const listed = scenarios.map(({ name, title, level, beds }) => {
    const notes = [
      ...(isExternal({ level }) || name.includes(`level${level}`) || name.startsWith("any/")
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
  const linked = links
    ? `Links:\n${links.map((id) => `  ${escapeControls(id)}\n`).join("")}\n`
    : "";
  const hosted = guests.map(({ name, summary }) => ({ name, text: summary }));
  shell.out(
    `Scenarios:\n${rows(listed)}\n\nFaults:\n${rows(broken)}\n\n${linked}Checkers:\n${rows(checkers.map(({ name, summary }) => ({ name, text: summary })))}\n\nSystems:\n${rows(tested)}\n\nGuests:\n${rows(hosted)}\n\nWorkloads:\n${rows(workloads.map(workloadRow))}\n`,
  );
  return STATUS.done;
}

/** Without a system: every fault, and no links. */
function partsOf(choice: { readonly system?: string }) {
  if (choice.system === undefined) return { applying: faultsOf(choice) };
  const system = systemOf(choice);
  const spec = parseClusterSpec({}, { ...choice, seed: 1, level: 2 });
  const { links, clientLinks = [], services } = system.topology(spec);
  const hasTarget: Readonly<Record<string, boolean>> = {
    "kill-quorum": services.some((it) => it !== STORAGE),
    "kill-storage": services.includes(STORAGE),
  };
  const applying = faultsOf(choice).filter(
    ({ name, needs = [], usesDevice }) =>
      needs.every((need) => system.capabilities.includes(need)) &&
      !(usesDevice === true && system.stack !== undefined) &&
      hasTarget[name] !== false,
  );
  return { applying, links: [...links, ...clientLinks].map(({ id }) => id) };
}

interface Row {
  readonly name: string;
  readonly text: string;
}

function tableOf(rows: readonly Row[], width: number): string {
  const column = Math.max(...rows.map(({ name }) => name.length)) + 4;
  const margin = " ".repeat(column);
  return rows
    .flatMap(({ name, text }) => {
      const [first = "", ...rest] = wrap(escapeControls(text), width - column);
      return [`  ${name.padEnd(column - 2)}${first}`, ...rest.map((line) => margin + line)];
    })
    .join("\n");
}

function workloadRow(workload: {
  readonly name: string;
  readonly summary: string;
  readonly needs: readonly string[];
  readonly options: readonly string[];
}): Row {
  const { name, summary, needs, options } = workload;
  const notes = Object.entries({ needs, options }).flatMap(([label, words]) =>
    words.length === 0 ? [] : `${label}: ${words.join(", ")}`,
  );
  const shown =
    { [HTTP_WORKLOAD.name]: "http://...", [FILE_WORKLOAD.name]: "./file.http" }[name] ?? name;
  return { name: shown, text: [summary, ...notes].join("; ") };
}

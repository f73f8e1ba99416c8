/**
 * `faultline list`: prints the scenarios, faults, checkers, systems, guests and workloads. For a
 * compose file it prints cells instead: the generated scenarios, each of one fault on one service.
 */
import { CHECKERS } from "../../../harness/check/registry.ts";
import type { GuestDefinition } from "../../../harness/guests/guest.ts";
import { GUEST_FILES, GUESTS } from "../../../harness/guests/registry.ts";
import { FEATURES, levelsOf } from "../../../harness/guests/support.ts";
import { protectionLevelOf } from "../../../harness/record/level.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import { loadSystem, SYSTEMS, systemOf } from "../../../harness/systems/registry.ts";
import { FILE_WORKLOAD, HTTP_WORKLOAD, WORKLOADS } from "../../../harness/workload/registry.ts";
import { STORAGE } from "../../../node/core/pool/contract.ts";
import { wrap } from "../../../reports/support/screen.ts";
import { faultsOf } from "../../faults/custom.ts";
import { describeFaults } from "../../faults/registry.ts";
import { loadScenario, scenarioNames } from "../../plan/catalogue.ts";
import { cellsOf, titleOfCell } from "../../plan/cells.ts";
import { parseClusterSpec } from "../../plan/topology.ts";
import { type Shell, STATUS } from "../shared/shell.ts";

interface Choice {
  readonly system?: string;
}

type Catalogue = ReturnType<typeof catalogueOf>;

/** @throws HarnessError BAD_SCENARIO if a built-in scenario is invalid */
export async function listCommand(
  options: { readonly json: boolean; readonly system?: string | undefined },
  shell: Shell,
): Promise<number> {
  const choice =
    options.system === undefined
      ? {}
      : { system: await loadSystem(options.system, shell.cwd, shell.env) };
  const catalogue = catalogueOf(choice);
  if (options.json) {
    shell.out(`${JSON.stringify({ schema: 1, ...catalogue }, null, 2)}\n`);
    return STATUS.done;
  }
  const sections = catalogue.cells === undefined ? sectionsOf(catalogue) : stackSections(catalogue);
  const texts = Object.entries(sections)
    .filter(([, rows]) => rows.length > 0)
    .map(([title, rows]) => `${title}:\n${tableOf(rows, shell.outScreen.width)}\n`);
  shell.out(texts.join("\n"));
  return STATUS.done;
}

/** The output of `--json`. */
function catalogueOf(choice: Choice) {
  const cells = [...cellsOf(choice.system)].map(([name, cell]) => {
    return { name, title: titleOfCell(cell), service: cell.target, fault: cell.fault };
  });
  const scenarios = scenarioNames().map((name) => {
    const scenario = loadScenario(name);
    const { name: system, level = scenario.level } = systemOf(scenario);
    return { name, title: scenario.title, level, beds: scenario.beds, system };
  });
  const { applying, links } = partsOf(choice);
  const faults = describeFaults(applying).map(({ fault, summary }) => ({ fault, summary }));
  const checkers = [...CHECKERS, ...(systemOf(choice).checkers ?? [])].map(
    ({ name, summary = "" }) => ({ name, summary }),
  );
  const systems = SYSTEMS.map(({ name, summary, options: own, contenders = {} }) => {
    return { name, summary, options: Object.keys(own), compare: Object.keys(contenders) };
  });
  const guests = GUESTS.map(describeGuest);
  const guestFiles = GUEST_FILES.map(describeGuest);
  const workloads = [...WORKLOADS, HTTP_WORKLOAD, FILE_WORKLOAD].map((workload) => {
    const { name, summary = name, needs = [], options: own = {} } = workload;
    return { name, summary, needs, options: Object.keys(own) };
  });
  const ofTable = cells.length === 0 ? undefined : cells;
  return {
    cells: ofTable,
    scenarios,
    faults,
    links,
    checkers,
    systems,
    guests,
    guestFiles,
    workloads,
  };
}

interface ListedGuest extends Pick<GuestDefinition, "name" | "summary" | "beds" | "refusals"> {
  readonly levels: readonly number[];
}

function describeGuest(guest: GuestDefinition): ListedGuest {
  const { name, summary, beds, refusals } = guest;
  return { name, summary, beds, levels: levelsOf(guest), refusals };
}

function guestRow({ name, summary, beds, levels, refusals }: ListedGuest): Row {
  const features = (["dr", "vms"] as const).filter((feature) => refusals[feature] === undefined);
  const works = [
    `Level ${levels.join(", ")}`,
    ...features.map((feature) => FEATURES[feature].label),
  ];
  return { name, text: `${summary}; ${works.join(", ")}; beds: ${beds.join(", ")}` };
}

type Sections = Readonly<Record<string, readonly Row[]>>;

function sectionsOf(catalogue: Catalogue) {
  const { scenarios, faults, links = [], checkers, systems, guests, workloads } = catalogue;
  return {
    Scenarios: scenarios.map(scenarioRow),
    Faults: faults.map(({ fault, summary }) => ({ name: fault, text: summary })),
    Links: links.map((id) => ({ name: id, text: "" })),
    Checkers: checkers.map(({ name, summary }) => ({ name, text: summary })),
    Systems: systems.map(({ name, summary, options, compare }) => {
      const settings = options.length === 0 ? "" : `; options: ${options.join(", ")}`;
      return { name, text: `${summary}${settings}; in compare: ${compare.join(", ")}` };
    }),
    Guests: [...guests, ...catalogue.guestFiles].map(guestRow),
    Workloads: workloads.map(workloadRow),
  } satisfies Sections;
}

/** For a compose file: its cells, and the faults and links that the user's scenarios can name. */
function stackSections(catalogue: Catalogue): Sections {
  const { Faults, Links } = sectionsOf(catalogue);
  const cells = (catalogue.cells ?? []).map(({ name, title }) => ({ name, text: title }));
  return { "Cells (`run` takes all, or those that you name)": cells, Faults, Links };
}

function scenarioRow({ name, title, level, beds }: Catalogue["scenarios"][number]): Row {
  const isLevelPlain =
    protectionLevelOf({ level }) === null ||
    name.includes(`level${level}`) ||
    name.startsWith("any/");
  const notes = [
    ...(isLevelPlain ? [] : [`Level ${level}`]),
    ...(beds.length === 1 ? [`${beds[0]} only`] : []),
  ];
  return { name, text: notes.length === 0 ? title : `${title} (${notes.join(", ")})` };
}

/** Without a system: every fault, and no links. */
function partsOf(choice: Choice) {
  if (choice.system === undefined) return { applying: faultsOf(choice) };
  const system = systemOf(choice);
  const spec = parseClusterSpec({}, { ...choice, seed: 1, level: 2 });
  const { links, clientLinks = [], services } = system.topology(spec);
  const hasTarget: Readonly<Record<string, boolean>> = {
    "kill-quorum": services.some((service) => service !== STORAGE),
    "kill-storage": services.includes(STORAGE),
  };
  const applying = faultsOf(choice).filter(
    ({ name, needs = [], inContainers }) =>
      (needs.every((need) => system.capabilities.includes(need)) ||
        (inContainers !== undefined && system.capabilities.includes("containers"))) &&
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
      return [
        `  ${escapeControls(name).padEnd(column - 2)}${first}`.trimEnd(),
        ...rest.map((line) => margin + line),
      ];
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

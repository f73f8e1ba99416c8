/**
 * Generates the scenarios for a user's compose file. `run` reports them as a table of services
 * against faults, so each is called a cell: one fault on one service, named `<fault>/<service>`.
 */
import { CELL_FAULTS, type CellFault } from "../../harness/record/cells.ts";
import type { ServiceFacts } from "../../harness/rig/definition.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { type Scenario, scenarioFrom } from "./scenario.ts";
import type { SystemChoice } from "./system.ts";

const ALL_LINKS = { channels: ["peer", "lan"] };
/** Longer than the clients' timeout, so that requests which hang also fail. */
const OUTAGE_MS = 3_000;

type Step = (service: ServiceFacts) => object;
const COLUMNS: Readonly<Record<CellFault, readonly [title: string, step: Step]>> = {
  restart: ["is restarted", ({ graceMs }) => ({ fault: "stop-host", graceMs, forMs: 1_000 })],
  crash: ["crashes", () => ({ fault: "crash-host", forMs: 1_000 })],
  freeze: ["is frozen", () => ({ fault: "pause-host", forMs: OUTAGE_MS })],
  cut: ["is cut off", () => ({ fault: "blackhole-link", ...ALL_LINKS, forMs: OUTAGE_MS })],
  delay: [
    "is 50 ms away",
    () => ({ fault: "delay-link", ...ALL_LINKS, latencyMs: 50, forMs: OUTAGE_MS }),
  ],
};

interface CellPlan {
  readonly service: ServiceFacts;
  readonly fault: CellFault;
}

/** By scenario name, one service after another. Empty for a system without services. */
export function cellsOf(system: string | undefined): ReadonlyMap<string, CellPlan> {
  const cells = new Map<string, CellPlan>();
  for (const service of systemOf({ system }).stack?.services ?? []) {
    const base = service.name.toLowerCase().replaceAll(/[^a-z0-9]/g, "-");
    let row = base;
    for (let count = 2; cells.has(`crash/${row}`); count += 1) row = `${base}-${count}`;
    for (const fault of CELL_FAULTS) {
      const needsLinks = fault === "cut" || fault === "delay";
      if (service.hasLinks || !needsLinks) cells.set(`${fault}/${row}`, { service, fault });
    }
  }
  return cells;
}

/** Such as `db crashes`. */
export function titleOfCell({ service, fault }: CellPlan): string {
  const [title] = COLUMNS[fault];
  return `${service.name} ${title}`;
}

/** Null unless the name is that of a cell. @throws HarnessError BAD_SCENARIO for bad options */
export function cellScenario(name: string, { system, options }: SystemChoice): Scenario | null {
  const cell = cellsOf(system).get(name);
  if (cell === undefined) return null;
  const [, step] = COLUMNS[cell.fault];
  return scenarioFrom(name, {
    title: titleOfCell(cell),
    system,
    options,
    calmMs: 1_500,
    scaleFromFailoverMs: 2_000,
    steps: [{ atMs: 0, on: cell.service.name, ...step(cell.service) }],
    converge: "redundant",
  });
}

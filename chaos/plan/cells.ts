/**
 * Generates the scenarios for a user's compose file. `run` reports them as a table of services
 * against faults, so each is called a cell: one fault on one service, named `<fault>/<service>`.
 */
import {
  ALL_SERVICES,
  CELL_FAULTS,
  type CellFault,
  QUICK_FAULTS,
} from "../../harness/record/cells.ts";
import type { ServiceFacts } from "../../harness/rig/definition.ts";
import { UsageError } from "../../harness/support/usage-error.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { columnsOf, type FaultColumn } from "../faults/registry.ts";
import { type Scenario, scenarioFrom } from "./scenario.ts";
import type { SystemChoice } from "./system.ts";

/** Docker's default for `stop_grace_period`. */
const GRACE_MS = 10_000;

const COLUMNS = columnsOf();
const QUICK = COLUMNS.filter(({ isQuick }) => isQuick === true);

export function columnOf(name: string | undefined): FaultColumn | undefined {
  return COLUMNS.find((column) => column.name === name);
}

export interface CellPlan {
  /** A service, or `all`. */
  readonly target: string;
  readonly fault: CellFault;
  /** How long the target may take to stop. Undefined: the default. */
  readonly graceMs: number | undefined;
}

function rowsOf(services: readonly ServiceFacts[]): ReadonlyMap<string, ServiceFacts> {
  const rows = new Map<string, ServiceFacts>();
  for (const service of services) {
    const base = service.name.toLowerCase().replaceAll(/[^a-z0-9]/g, "-");
    let row = base;
    for (let count = 2; rows.has(row); count += 1) row = `${base}-${count}`;
    rows.set(row, service);
  }
  return rows;
}

/**
 * By scenario name, in the order in which they run: the quick cells of one service after another,
 * and then the other columns. Empty for a system without services.
 */
export function cellsOf(system: string | undefined): ReadonlyMap<string, CellPlan> {
  const services = systemOf({ system }).stack?.services ?? [];
  const rows = rowsOf(services);
  const cells = new Map<string, CellPlan>();
  const add = (column: FaultColumn, row: string, service: ServiceFacts): void => {
    const { name: target, graceMs, hasLinks } = service;
    if (hasLinks || column.needsLinks !== true)
      cells.set(`${column.name}/${row}`, { target, fault: column.name, graceMs });
  };
  if (services.length === 0) return cells;
  for (const [row, service] of rows) for (const column of QUICK) add(column, row, service);
  for (const column of COLUMNS.filter((other) => !QUICK.includes(other))) {
    if (column.hitsAll === true) {
      const graceMs = Math.max(...services.map((service) => service.graceMs ?? GRACE_MS));
      add(column, ALL_SERVICES, { name: ALL_SERVICES, graceMs, hasLinks: true });
    } else for (const [row, service] of rows) add(column, row, service);
  }
  return cells;
}

/** Reads `--columns`. @throws UsageError */
export function columnsIn(text: string): readonly CellFault[] {
  return text.split(",").flatMap((word) => {
    if (word.trim() === "quick") return QUICK_FAULTS;
    const column = CELL_FAULTS.find((fault) => fault === word.trim());
    if (column !== undefined) return column;
    const hint = `Use quick (the first five), or any of ${CELL_FAULTS.join(", ")}.`;
    throw new UsageError(`there is no column ${JSON.stringify(word)}`, hint);
  });
}

/** The scenarios that try the parts of a cell's fault singly, by part. */
export function partsOfCell(name: string): ReadonlyMap<string, string> {
  const parts = Object.keys(columnOf(/^([^/]+)\/[^/]+$/.exec(name)?.[1])?.parts ?? {});
  return new Map(parts.map((part) => [part, `${name}/${part}`]));
}

/** Such as `db crashes`. */
export function titleOfCell({ target, fault }: CellPlan): string {
  return `${target} ${columnOf(fault)?.title ?? fault}`;
}

/**
 * Null unless the name is that of a cell, or of a part of one.
 * @throws HarnessError BAD_SCENARIO for bad options
 */
export function cellScenario(name: string, { system, options }: SystemChoice): Scenario | null {
  const [column, row, part] = name.split("/");
  const cellName = `${column}/${row}`;
  const cell = cellsOf(system).get(cellName);
  const isKnown = name === cellName || partsOfCell(cellName).get(part ?? "") === name;
  const definition = columnOf(column);
  if (cell === undefined || definition === undefined || !isKnown) return null;
  const { fault, fields, parts = {}, prelude, intendedOutage } = definition;
  const grace = "graceMs" in fault.fields ? { graceMs: cell.graceMs } : {};
  const own = { on: cell.target, fault: fault.name, ...grace, ...fields };
  const steps =
    prelude !== undefined && part === undefined
      ? [
          { atMs: 0, ...own, ...parts[prelude.part] },
          { when: { after: "recovered", plusMs: prelude.pauseMs }, ...own },
        ]
      : [{ atMs: 0, ...own, ...parts[part ?? ""] }];
  return scenarioFrom(name, {
    title: part === undefined ? titleOfCell(cell) : `only the ${part} of ${cellName}`,
    system,
    options,
    calmMs: 1_500,
    scaleFromFailoverMs: 2_000,
    steps,
    converge: "redundant",
    ...(intendedOutage === undefined ? {} : { expect: { intendedOutage } }),
  });
}

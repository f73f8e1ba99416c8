/**
 * Tests a user's compose file with a table of services against faults. A cell of the table is the
 * scenario of one fault on one service, and a stack is the file's running services.
 */
import { setMaxListeners } from "node:events";
import type { RunEntry, SkippedScenario } from "../../../../reports/ci/summary.ts";
import { cellsOf } from "../../../plan/cells.ts";
import type { Task } from "../plan-batch.ts";
import { inRunOrder } from "../run-batch.ts";
import { runLanes } from "./lanes.ts";
import { Table, type TableContext } from "./table.ts";

export interface TableResults {
  readonly runs: readonly RunEntry[];
  readonly skipped: readonly SkippedScenario[];
  readonly problems: readonly string[];
}

interface TableOptions extends TableContext {
  /** The number of stacks. Default 1. */
  readonly jobs?: number | undefined;
}

/** After Ctrl-C no cell starts. @throws HarnessError RUN_FOLDER, LEFTOVERS */
export async function runTable(tasks: readonly Task[], by: TableOptions): Promise<TableResults> {
  const cells = cellsOf(tasks[0]?.scenario.asked.system);
  // The command that repeats an intermittent failure names the cells in the order in which they ran.
  const order = [...(by.jobs === 1 ? (by.named ?? []) : []), ...cells.keys()];
  const placeOf = ({ scenario }: Task): number => order.indexOf(scenario.name);
  const inOrder = tasks
    .toSorted((left, right) => placeOf(left) - placeOf(right))
    .map((task) => ({ ...task, cell: cells.get(task.scenario.name) }));
  // Each run listens for Ctrl-C.
  setMaxListeners(0, by.signal);
  const table = new Table(tasks.length, by);
  await runLanes(table, inOrder, by.jobs ?? 1);
  return { runs: inRunOrder(table.runs), skipped: table.skipped, problems: table.problems };
}

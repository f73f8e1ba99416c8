/**
 * Schedules the cells of a service table. A cell is one fault on one service, and a stack is the
 * running services. A lane runs one cell after another on a stack of its own.
 *
 * The first cell runs alone: it chooses the rate, and shows which cells apply. `--jobs` lanes then
 * share the others. Whatever needs the whole machine follows when all lanes have ended.
 */
import { usesDisks } from "../../../../harness/record/cells.ts";
import { hasWrongData, isClean } from "./repeats.ts";
import { type CellTask, SharedStack } from "./shared-stack.ts";
import { hasPartsToTry, type Table } from "./table.ts";

/** What is left to do for a cell when no other stack runs. */
type Postponed = (alone: SharedStack) => Promise<void>;

/** Leaves no stack running. @throws HarnessError RUN_FOLDER, LEFTOVERS */
export async function runLanes(
  table: Table,
  tasks: readonly CellTask[],
  jobs: number,
): Promise<void> {
  // Cells on simulated disks choose their own rate, so they run alone too.
  const onDisks = tasks.filter(({ cell }) => usesDisks(cell?.fault));
  const queue = tasks.filter((task) => !onDisks.includes(task));
  const stack = new SharedStack(table.facts);
  try {
    // A cell that turns out not to apply has no result, and the next takes its place.
    while (table.runs.length === 0 || Math.min(jobs, queue.length) < 2) {
      const task = queue.shift();
      if (task === undefined) break;
      await runAlone(table, task, stack);
    }
    if (queue.length > 0 && !table.isOver) {
      const further = Array.from(
        { length: Math.min(jobs, queue.length) - 1 },
        () => new SharedStack(table.facts),
      );
      for (const finish of await runSideBySide(table, queue, [stack, ...further]))
        await finish(stack);
    }
    for (const task of onDisks) await runAlone(table, task, stack);
  } finally {
    await stack.discard();
  }
}

async function runAlone(table: Table, task: CellTask, stack: SharedStack): Promise<void> {
  if (table.isOver || table.skips(task)) return;
  const first = await table.tryFirst(task, () => stack.run(task));
  const run = first && (await table.resultOf(task, first, () => stack.run(task)));
  await table.addAlone(task, run, stack);
}

async function runSideBySide(
  table: Table,
  tasks: readonly CellTask[],
  stacks: readonly SharedStack[],
): Promise<readonly Postponed[]> {
  table.facts.progress(`${stacks.length} stacks side by side`);
  const left = tasks.values();
  const postponed: Postponed[] = [];
  const runLane = async (stack: SharedStack): Promise<void> => {
    try {
      for (const task of left) {
        const rest = await runBesideOthers(table, task, stack);
        if (rest !== null) postponed.push(rest);
      }
    } catch (error: unknown) {
      table.stop();
      throw error;
    } finally {
      await stack.discard();
    }
  };
  for (const end of await Promise.allSettled(stacks.map(runLane)))
    if (end.status === "rejected") throw end.reason;
  return postponed;
}

/** Other stacks may explain any failure but wrong data, and any high time. */
async function runBesideOthers(
  table: Table,
  task: CellTask,
  stack: SharedStack,
): Promise<Postponed | null> {
  if (table.isOver || table.skips(task)) return null;
  const first = await table.tryFirst(task, () => stack.run(task));
  if (first === null) return null;
  if (!isClean(first.run) && !hasWrongData(first.run)) {
    table.announce(first.run, "did not pass beside other stacks; it will be repeated alone");
    return async (alone) =>
      table.addAlone(task, await table.resultAlone(task, first, alone), alone);
  }
  if (isClean(first.run) && first.run.verdict.overload !== undefined) {
    table.facts.progress(`${task.scenario.name} was overloaded; it will be repeated alone`);
    return (alone) => runAlone(table, task, alone);
  }
  const run = await table.resultOf(task, first, () => stack.run(task));
  if (run === null) return null;
  // A repeat beside other stacks may fail for their sake, which must not replace the finding.
  const result = isClean(run) || hasWrongData(run) ? run : first.run;
  if (hasPartsToTry(result, task)) {
    table.announce(result, "failed; its parts will be tried alone");
    return (alone) => table.addAlone(task, result, alone);
  }
  table.add(result);
  return null;
}

/** Renders and parses the results of `npm run mutants`, which also store progress for --resume. */
import type { Mutation } from "./mutations/mutation.ts";
import type { Sought } from "./plant.ts";

export interface HuntRow {
  readonly name: string;
  readonly rule: string;
  readonly tries: number;
  /** Plans until found; null: not found within `runsMax`. */
  readonly median: number | null;
  readonly worst: number | null;
  readonly runsMax: number;
  readonly finders: string;
  readonly date: string;
  readonly commit: string;
}

/** The check that caught it or, for `invariants`, the invariant. */
export function finderOf({ why }: Sought): string {
  const rule = why.map((line) => /^invariants: (\S+) at /.exec(line)?.[1]);
  const [first] = rule.filter((name) => name !== undefined);
  return first ?? why[0]?.split(":")[0] ?? "nobody";
}

/** Nearest rank, with null counting as the largest. */
export function rank(runs: readonly (number | null)[], share: number): number | null {
  const sorted = runs.map((one) => one ?? Number.POSITIVE_INFINITY).sort((a, b) => a - b);
  const found = sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)];
  return found === undefined || !Number.isFinite(found) ? null : found;
}

export function rowOf(
  { name, rule }: Mutation,
  tries: readonly Sought[],
  by: Pick<HuntRow, "runsMax" | "date" | "commit">,
): HuntRow {
  const runs = tries.map((one) => one.runs);
  const finders = [...new Set(tries.filter((one) => one.runs !== null).map(finderOf))].join(", ");
  const found = { tries: tries.length, median: rank(runs, 0.5), worst: rank(runs, 1), finders };
  return { name, rule, ...found, ...by };
}

const ROW =
  /^\| ([^|]+) \| ([^|]+) \| (\d+) \| (> )?(\d+) \| (> )?(\d+) \| ([^|]*) \| (\S+) \| (\S+) \|$/gm;

export function rowsOf(text: string): readonly HuntRow[] {
  return [...text.matchAll(ROW)].map((cells): HuntRow => {
    const [, name = "", rule = "", tries, isNeverHalf, median, isNever, worst] = cells;
    const [finders = "", date = "", commit = ""] = cells.slice(8);
    const plans = {
      tries: Number(tries),
      median: isNeverHalf === undefined ? Number(median) : null,
      worst: isNever === undefined ? Number(worst) : null,
      // Written only where nothing was found.
      runsMax: isNever === undefined ? 0 : Number(worst),
    };
    return { name, rule, ...plans, finders, date, commit };
  });
}

/**
 * Mutants that were caught soonest go first, so that an interrupted search settles the most. New
 * and uncaught ones go last.
 */
export function inOrder(
  mistakes: readonly Mutation[],
  rows: readonly HuntRow[],
): readonly Mutation[] {
  const cost = ({ name }: Mutation): number =>
    rows.find((row) => row.name === name)?.worst ?? Number.MAX_VALUE;
  return mistakes.toSorted((one, other) => cost(one) - cost(other));
}

/** Whether another search with these limits would add nothing. */
export function isSettled(
  rows: readonly HuntRow[],
  hunt: Pick<HuntRow, "name" | "tries" | "runsMax">,
): boolean {
  const row = rows.find(({ name }) => name === hunt.name);
  if (row === undefined || row.tries < hunt.tries) return false;
  return row.worst !== null || row.runsMax >= hunt.runsMax;
}

/** @param mistakes all mutants, in table order */
export function renderTable(rows: readonly HuntRow[], mistakes: readonly Mutation[]): string {
  const hunted = mistakes.filter(({ beyondPlans }) => beyondPlans === undefined);
  const done = hunted.flatMap(({ name }) => rows.find((row) => row.name === name) ?? []);
  const left = hunted.filter(({ name }) => !rows.some((row) => row.name === name));
  const missed = done.filter(({ worst }) => worst === null).length;
  const half = rank(
    done.map(({ median }) => median),
    0.5,
  );
  return [
    `${done.length} of ${hunted.length} mutants have been run. Median plans to catch one: ${half ?? "?"}. Survived at least one try: ${missed}.`,
    "",
    "| Mutant | Rule | Tries | Plans, median | Plans, worst | Caught by | Date | Commit |",
    "|---|---|---|---|---|---|---|---|",
    ...done.map(renderRow),
    "",
    "## Mutants that need a scripted test",
    "",
    "| Mutant | Rule | Test | Why random plans miss it |",
    "|---|---|---|---|",
    ...mistakes.flatMap(({ name, rule, beyondPlans }) =>
      beyondPlans === undefined
        ? []
        : [`| ${name} | ${rule} | \`${beyondPlans.suite}\` | ${beyondPlans.why}. |`],
    ),
    "",
    ...(left.length === 0 ? [] : [`Not run yet: ${left.map(({ name }) => name).join("; ")}.`, ""]),
  ].join("\n");
}

function renderRow(row: HuntRow): string {
  const shown = (runs: number | null): string => (runs === null ? `> ${row.runsMax}` : `${runs}`);
  const { name, rule, tries, median, worst, finders, date, commit } = row;
  return `| ${[name, rule, tries, shown(median), shown(worst), finders, date, commit].join(" | ")} |`;
}

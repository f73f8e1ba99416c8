/** Decides from the proof what is required of each table's totals. A `@total` counts as a table. */
import type { ReadAllowances, ReadDescription } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import { allowancesFor, isIgnored } from "../requests/tables.ts";
import { groupBy } from "../shared/stats.ts";
import { hasFractions, isAmount, stepOf, type Total, totalsOf } from "./steps.ts";

/** What is needed of a read that has totals. */
export type TotalsRead = Pick<ReadDescription, "name" | "at" | "allows" | "ignores">;

export interface Table {
  readonly name: string;
  readonly read: TotalsRead;
  readonly allows: ReadAllowances;
  /** Those that have moved at all, and are not ignored. */
  readonly totals: readonly Total[];
  /** Those that must have moved by exactly the sum of their steps, the amounts first. */
  readonly exact: readonly Total[];
  /** Writes move some total of it in proportion. */
  readonly isTouched: boolean;
  /** Every row that a write adds holds its id. */
  readonly isById: boolean;
  /** Its rows that no write accounts for. They must not become fewer. */
  readonly others: Total | undefined;
  /** Each write adds some of those, but not always as many. */
  readonly isUneven: boolean;
}

const ORDER = ["stated", "rows", "plain", "sum", "filled", "weighted", "digest"];

export function keyOf(read: string, table: string): string {
  return JSON.stringify([read, table]);
}

/** The step of a whole write. If that is 0, as for a deletion, that of an earlier stage. */
export function unitOf(total: Total, { requestCount }: RecordedTotals): number {
  const steps = Array.from({ length: requestCount }, (_, index) =>
    stepOf(total, requestCount - index),
  );
  return steps.find((step) => step !== 0) ?? 0;
}

export function hasSlack({ allows }: Table): boolean {
  return allows.lossMs !== undefined || allows.duplicates === true || allows.partial === true;
}

/**
 * Whether a sum is a position in a sequence: it has always moved with the highest key of a table that
 * grows. Keys may skip values at a crash.
 */
function isPosition(sum: Total, keys: readonly Total[], { tallies }: RecordedTotals): boolean {
  const follows = (key: Total): boolean =>
    sum.moved === key.moved &&
    tallies.every(({ after }, at) => after !== "proof" || sum.moves[at] === key.moves[at]);
  return sum.measure === "sum" && sum.moved !== 0 && keys.some(follows);
}

function isVarying(total: Total | undefined): total is Total {
  return total !== undefined && total.steps === undefined;
}

/** A table's key is its first column whose highest number has risen by one with each row. */
function keyIn(totals: readonly Total[], { tallies }: RecordedTotals): Total | undefined {
  const rows = find(totals, "rows");
  const isSerial = ({ measure, moves }: Total): boolean =>
    measure === "highest" &&
    tallies.every(({ after }, at) => after !== "proof" || moves[at] === rows?.moves[at]);
  return rows?.proofMoves.some(({ move }) => move > 0) ? totals.find(isSerial) : undefined;
}

function find(totals: readonly Total[], wanted: Total["measure"]): Total | undefined {
  return totals.find(({ measure }) => measure === wanted);
}

function tableOf(
  group: readonly Total[],
  read: TotalsRead,
  keys: readonly Total[],
  recorded: RecordedTotals,
): Table {
  const name = group[0]?.name ?? "";
  const own = read.ignores?.filter((line) => line.startsWith(name));
  const totals = group.filter(({ column }) => !column || !isIgnored(name + column, own));
  const figures = totals.filter(({ measure }) => ORDER.includes(measure));
  const moves = (total: Total | undefined): boolean =>
    total !== undefined && unitOf(total, recorded) !== 0;
  const isFixed = (total: Total | undefined): boolean =>
    total === undefined || (total.steps !== undefined && !moves(total));
  const [rows, plain] = [find(totals, "rows"), find(totals, "plain")];
  const isTouched = figures.some(moves);
  const isById = !isFixed(rows) && isFixed(plain);
  const others = isById ? plain : rows;
  // Further rows, such as that of a new day, bring values that no write accounts for.
  const hasFurther = others !== undefined && isFixed(others) && others.moved !== 0;
  const positions = figures.filter((it) => isPosition(it, keys, recorded)).map((it) => it.column);
  const beside = ({ column }: Total, measure: Total["measure"]): Total | undefined =>
    totals.find((it) => it.column === column && it.measure === measure);
  const bearsFurther = (total: Total): boolean =>
    isById
      ? total.measure === "sum" && moves(beside(total, "shared"))
      : total.measure !== "weighted" && moves(total);
  // New rows whose fractions creep upward, as times do, may differ by less than their sum can show.
  const creeps = (total: Total): boolean =>
    moves(rows) && hasFractions(total) && isVarying(beside(total, "highest"));
  const isSumOf = (total: Total): boolean => ["sum", "weighted"].includes(total.measure);
  const isExact = (total: Total): boolean =>
    total.steps !== undefined &&
    (!hasFurther || bearsFurther(total)) &&
    (total !== plain || moves(plain)) &&
    !(isSumOf(total) && (positions.includes(total.column) || creeps(total)));
  const exact = (isTouched ? figures.filter(isExact) : []).sort(
    (left, right) => ORDER.indexOf(left.measure) - ORDER.indexOf(right.measure),
  );
  const allows = allowancesFor(name, read);
  return {
    name,
    read,
    allows,
    totals,
    exact,
    isTouched,
    isById,
    others: moves(others) ? undefined : others,
    isUneven: isVarying(others) && others.proofMoves.every(({ move, writes }) => move >= writes),
  };
}

/** Leaves out those that never moved, are ignored, or could not be read at the end. */
export function tablesIn(recorded: RecordedTotals, reads: readonly TotalsRead[]): readonly Table[] {
  const groups = [...groupBy(totalsOf(recorded), ({ read, name }) => keyOf(read, name)).values()];
  const keys = groups.flatMap((totals) => keyIn(totals, recorded) ?? []);
  return groups.flatMap((group) => {
    const read = reads.find((it) => it.name === group[0]?.read);
    const isFailed = recorded.errors.some((error) => error.read === read?.name);
    if (read === undefined || isFailed || read.ignores?.includes(group[0]?.name ?? "")) return [];
    return tableOf(group, read, keys, recorded);
  });
}

/** The totals that show exactly whether one write has taken effect. */
export function strictOf(tables: readonly Table[]): readonly Total[] {
  return tables.flatMap((table) => (hasSlack(table) ? [] : table.exact));
}

/** The one that says best how many writes a table has. */
export function mainOf({ exact }: Table, recorded: RecordedTotals): Total | undefined {
  return exact.find((total) => isAmount(total) && unitOf(total, recorded) !== 0);
}

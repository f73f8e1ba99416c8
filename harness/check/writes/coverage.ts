/** Says what the checks of a request file have covered. */
import type { Coverage, CoveredRead, CoveredTable } from "../../record/coverage.ts";
import type { ReadDescription } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import { TIME_MASK } from "../requests/answers.ts";
import type { Comparison } from "../requests/comparison.ts";
import { isIgnored, nameOfPath } from "../requests/tables.ts";
import { COUNT, FILLED, isWithin } from "../requests/yardstick.ts";
import type { Operation } from "../shared/operations.ts";
import { type Table, tablesIn } from "../totals/tables.ts";
import { tableOf } from "./writes.ts";

/** The paths of which a write keeps only its floor. */
function varyingIn({ usual, terms, read }: Comparison): readonly string[] {
  const isSent = (path: string): boolean =>
    usual.commonAt(path).some(({ kind }) => kind === "ids" || kind === "sent");
  const varies = (path: string): boolean =>
    terms.ignores(path) || (terms.varies(path) && !isSent(path)) || !usual.isExact(path, FILLED);
  const uneven = usual.paths.filter((path) => !usual.isExact(path, COUNT));
  const outer = usual.paths.filter(
    (path) => varies(path) && !uneven.some((it) => it !== path && isWithin(path, it)),
  );
  const names = outer
    .filter((path) => !path.endsWith(".sum()"))
    .map((path) => nameOfPath(path, read.table));
  return [...new Set(names)].filter((name) => !isIgnored(name, read.ignores));
}

/** The dates and times, which need only be filled. */
function timesIn({ usual, read }: Comparison): readonly string[] {
  return usual.paths
    .filter((path) => usual.commonAt(path).some(({ text }) => text === TIME_MASK))
    .map((path) => nameOfPath(path, read.table));
}

/** @param tables those of the read that have moved */
export function coverageOfRead(
  read: ReadDescription,
  comparisons: readonly Comparison[],
  tables: readonly Table[],
  recorded: RecordedTotals | undefined,
): CoveredRead {
  const own = comparisons.filter((it) => (it.read.source ?? it.read).name === read.name);
  const store = recorded?.stores.find((it) => it.read === read.name);
  const times = own.flatMap(timesIn);
  const varying = [...new Set([...own.flatMap(varyingIn), ...times])];
  const covered = (store?.tables ?? []).flatMap(({ name, columns: all }): CoveredTable | [] => {
    const table = tables.find((it) => it.name === name);
    const isById = own.some((it) => it.read.table === name);
    if (!isById && !table?.isTouched) return [];
    const varies = (column: string): boolean => {
      const totals = table?.totals.filter((it) => it.column === column) ?? [];
      const isSummed = totals.some((it) => it.measure !== "filled" && table?.exact.includes(it));
      const isUneven = totals.some((it) => it.measure === "digest" && it.steps === undefined);
      if (times.includes(name + column)) return true;
      return !isSummed && (isById ? varying.includes(name + column) : isUneven);
    };
    const kept = all.filter((column) => !isIgnored(name + column, read.ignores));
    const bare = (column: string): string =>
      column.startsWith(".") ? column.slice(1) : String(JSON.parse(column));
    return {
      name,
      isById,
      columns: kept.filter((it) => !varies(it)).map(bare),
      varying: kept.filter(varies).map(bare),
    };
  });
  const rest =
    store === undefined ? [] : tables.filter(({ name }) => !covered.some((it) => it.name === name));
  const isUneven = ({ totals }: Table): boolean => totals.some(({ steps }) => steps === undefined);
  const namesOf = (some: readonly Table[]): readonly string[] => some.map(({ name }) => name);
  const isOfRows = (name: string): boolean =>
    store === undefined || covered.some((it) => it.name === name);
  return {
    name: read.name,
    at: read.at,
    ...(store && { tableCount: store.tableCount }),
    ...(store?.whole && { store: store.whole }),
    tables: covered,
    totals: read.totals === "rows" ? [] : (read.totals ?? []),
    varying: [...varying.filter(isOfRows), ...namesOf(rest.filter(isUneven))],
    changed: namesOf(
      rest.filter((it) => !isUneven(it) && it.totals.some(({ moved }) => moved !== 0)),
    ),
    ignored: read.ignores ?? [],
  };
}

/** Undefined for any other workload, and for a run that ended before its read-back. */
export function coverageOf(operations: readonly Operation[]): Coverage | undefined {
  const table = tableOf(operations);
  if (table === undefined) return undefined;
  const { write, comparisons, totals } = table;
  const tables = totals === undefined ? [] : tablesIn(totals, table.reads);
  const reads = [...new Map(table.reads.map((read) => [read.name, read])).values()].map((read) =>
    coverageOfRead(
      read,
      comparisons,
      tables.filter((it) => it.read.name === read.name),
      totals,
    ),
  );
  return { write, reads };
}

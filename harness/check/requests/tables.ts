/** Turns a `COUNT` into one read for each table whose rows hold the ids of the writes. */
import { mapAnswers } from "../../record/packed-reads.ts";
import type { ReadAllowances, ReadAnswer, ReadDescription } from "../../record/request-details.ts";
import { ROWS } from "./answers.ts";
import { isWithin } from "./yardstick.ts";

/** A read, or one table of a `COUNT`. That one's paths start with `$[*]`. */
export interface TableRead extends ReadDescription {
  readonly table?: string;
  /** The `COUNT` that has the table. */
  readonly source?: ReadDescription;
}

/** Where the path of a table's row or column starts. */
export function stepOfTable(table: string): string {
  return `${JSON.stringify(table)}${ROWS}`;
}

/** Undefined for the path of a reply. */
export function tableAt(path: string): string | undefined {
  const [quoted] = /^"(?:[^"\\]|\\.)*"/.exec(path) ?? [];
  return quoted === undefined ? undefined : String(JSON.parse(quoted));
}

/** As an `@ignore` line takes it: `orders.state` or `$.lines[*].sku`. */
export function nameOfPath(path: string, table = tableAt(path)): string {
  const inner = path.replace(/\.sum\(\)$/, "");
  if (table === undefined) return inner.replace(/\[\*\]$/, "");
  return table + inner.replace(/^("(?:[^"\\]|\\.)*"|\$)/, "").replaceAll(ROWS, "");
}

/** Whether an `@ignore` names this path or column, or one that encloses it. */
export function isIgnored(name: string, ignores: readonly string[] = []): boolean {
  const plain = (text: string): string => text.replaceAll(ROWS, "");
  return ignores.some((outer) => isWithin(plain(name), plain(outer)));
}

/** The lines that apply to a table or a total: its own, and those of its whole read. */
export function allowancesFor(
  name: string,
  { allows }: Pick<ReadDescription, "allows">,
): ReadAllowances {
  const { totals = [], ...general } = allows ?? {};
  const own = totals.filter((line) => line.name === name);
  const losses = own.flatMap(({ kind, lossMs }) =>
    kind === "loss" ? (lossMs ?? Number.POSITIVE_INFINITY) : [],
  );
  return {
    ...general,
    ...(losses.length > 0 && { lossMs: Math.max(general.lossMs ?? 0, ...losses) }),
    ...(own.some(({ kind }) => kind === "duplicates") && { duplicates: true }),
    ...(own.some(({ kind }) => kind === "partial") && { partial: true }),
  };
}

const parts = new WeakMap<ReadAnswer, Map<string, ReadAnswer>>();

/** What an answer of a `COUNT` has in one table. */
export function inTable(answer: ReadAnswer, table: string | undefined): ReadAnswer {
  if (table === undefined) return answer;
  const known = parts.get(answer) ?? new Map<string, ReadAnswer>();
  parts.set(answer, known);
  const step = stepOfTable(table);
  const part = known.get(table) ?? {
    ...answer,
    values: answer.values.flatMap((it) =>
      it.path.startsWith(step) ? { ...it, path: `$${ROWS}${it.path.slice(step.length)}` } : [],
    ),
  };
  known.set(table, part);
  return part;
}

/**
 * A table counts if the proof's writes have rows there: before the faults, or all of them at the
 * end. Any other read stays as it is.
 *
 * @param others the file's reads, which may have a table of the same name
 */
export function tablesOf(
  read: ReadDescription,
  others: readonly ReadDescription[],
): readonly TableRead[] {
  if (read.by !== "rows") return [read];
  const namesIn = (answers: readonly ReadAnswer[]): readonly string[] => [
    ...new Set(answers.flatMap(({ values }) => values.flatMap(({ path }) => tableAt(path) ?? []))),
  ];
  const hasRows = (answer: ReadAnswer, table: string): boolean =>
    inTable(answer, table).values.length > 0;
  const late = read.controls.proven.flatMap((all) =>
    namesIn(all.slice(0, 1)).filter((table) => all.every((answer) => hasRows(answer, table))),
  );
  const tables = [...new Set([...namesIn(read.proof.stages.flat()), ...late])].sort();
  const { restless = [], growing = [], passing = [] } = read.notes;
  const references = [...read.proof.stages, ...read.controls.proven].flat();
  const paths = [...new Set(references.flatMap(({ values }) => values.map(({ path }) => path)))];
  const isLeftOut = (table: string): boolean => {
    const ignores = read.ignores?.filter((name) => isWithin(name, table));
    const isSkipped = (path: string): boolean =>
      isIgnored(nameOfPath(path), ignores) ||
      [...growing, ...passing].some((outer) => isWithin(path, outer));
    return paths.filter((path) => tableAt(path) === table).every(isSkipped);
  };
  return tables.flatMap((table) => {
    if (isLeftOut(table)) return [];
    const step = stepOfTable(table);
    const own = (paths: readonly string[]): string[] =>
      paths.flatMap((it) => (it.startsWith(step) ? `$${ROWS}${it.slice(step.length)}` : []));
    const isShared = others.some(
      (it) => it.name !== read.name && namesIn(it.proof.stages.flat()).includes(table),
    );
    return {
      ...mapAnswers(read, (answer) => inTable(answer, table)),
      name: isShared ? `${table} of ${read.name}` : table,
      allows: allowancesFor(table, read),
      notes: {
        ...read.notes,
        restless: own(restless),
        growing: own(growing),
        passing: own(passing),
      },
      table,
      source: read,
    };
  });
}

/** Rows that every store gets, and a naive oracle for what `COUNT` must see of them. */
import type { Test } from "tap";
import type { NoResult } from "../../harness/rig/services.ts";
import type { Look, TableLook } from "../../harness/workload/requests/commands/look.ts";
import { countRowsSince, nextId } from "../../harness/workload/requests/ids.ts";

type Account = {
  readonly owner: string;
  readonly balance: number | null;
  readonly note: string | null;
  readonly seen: string;
};

export interface Store {
  readonly look: () => Promise<Look | NoResult>;
  /** Replaces the rows of the table `accounts`, whose `seen` has a type for times. */
  readonly fill: (rows: readonly Account[]) => Promise<unknown>;
}

/** Runs statements in a store. */
export type Run = (text: string) => Promise<unknown>;

export function tableIn(look: Look | NoResult, name: string): TableLook {
  if ("error" in look) throw new Error(look.error);
  const table = look.get(name);
  if (table === undefined) throw new Error(`no table ${name} in ${[...look.keys()].join()}`);
  return table;
}

/** One figure of each column, separated by spaces. */
export function figuresIn({ columns }: TableLook, figure: "filled" | "sum"): string {
  return [...columns.values()].map((figures) => figures[figure]).join(" ");
}

/** No text has a single quote or a backslash. */
export function insertOf(rows: readonly Account[]): string {
  const tuples = rows.map((row) =>
    Object.values(row).map((it) => (it === null ? "NULL" : `'${it}'`)),
  );
  const inserts = tuples.map((cells) => `INSERT INTO accounts VALUES (${cells.join()});`);
  return `DELETE FROM accounts; ${inserts.join("")}`;
}

function accountsOf(id: number, seen: string): readonly Account[] {
  return [
    { owner: "ann", balance: 10.5, note: "private é", seen },
    { owner: "bob", balance: -3, note: "", seen },
    { owner: "cy", balance: null, note: null, seen },
    { owner: "dee", balance: 0, note: `${seen.replace(" ", "T")}Z`, seen },
    { owner: "eve", balance: 7, note: `{"order": ${id}}`, seen },
    { owner: `user-${id}`, balance: 2.25, note: "twice", seen },
    { owner: `user-${id}`, balance: 2.25, note: "twice", seen },
    { owner: "fay", balance: id, note: "a number", seen },
  ];
}

function oracleOf(rows: readonly Account[], column: keyof Account, id: number) {
  const cells = rows.map((row) => row[column]).filter((cell) => cell !== null && cell !== "");
  const numbers = cells.filter((cell) => typeof cell === "number").filter((cell) => cell !== id);
  return {
    filled: cells.length,
    sum: numbers.reduce((sum, number) => sum + number, 0),
    lowest: numbers.length === 0 ? null : Math.min(...numbers),
    highest: numbers.length === 0 ? null : Math.max(...numbers),
  };
}

export async function testContents(t: Test, { look, fill }: Store): Promise<void> {
  const lookAt = async (rows: readonly Account[]): Promise<TableLook> => {
    await fill(rows);
    return tableIn(await look(), "accounts");
  };
  const id = nextId();
  const rows = accountsOf(id, "2027-01-08 10:00:00");
  const first = await lookAt(rows);
  t.equal(first.rows, rows.length);
  const columns = ["owner", "balance", "note", "seen"] as const;
  t.strictSame([...first.columns.keys()].slice(-4), columns, "in the table's order");
  for (const column of columns)
    t.hasStrict(first.columns.get(column), oracleOf(rows, column, id), column);
  const held = first.rowsWithIds.map(({ owner, balance, note }) =>
    JSON.stringify([owner, balance, note]),
  );
  const twice = `["user-${id}",2.25,"twice"]`;
  t.strictSame(held.sort(), [
    `["eve",7,{"order":${id}}]`,
    `["fay",${id},"a number"]`,
    twice,
    twice,
  ]);

  const changedBy = async (changed: readonly Account[]): Promise<readonly string[]> => {
    const now = await lookAt(changed);
    return columns.flatMap((column) =>
      (["filled", "sum", "weighted", "digest"] as const)
        .filter((name) => now.columns.get(column)?.[name] !== first.columns.get(column)?.[name])
        .map((name) => `${column}.${name}`),
    );
  };
  const edited = (edits: Readonly<Record<string, Partial<Account>>>): readonly Account[] =>
    rows.map((row) => ({ ...row, ...edits[row.owner] }));
  const later = accountsOf(nextId(), "2028-02-09 11:22:33").toReversed();
  t.strictSame(await changedBy(later), [], "other ids, times and order change nothing");
  const swapped = edited({ ann: { balance: -3 }, bob: { balance: 10.5 } });
  t.strictSame(await changedBy(swapped), ["balance.weighted"], "a transfer");
  t.strictSame(await changedBy(edited({ ann: { note: "private è" } })), ["note.digest"]);
  const alike = edited({ ann: { note: `no id yet: ${id + 500_000}` } });
  t.strictSame(await changedBy(alike), ["note.digest"], "a lookalike keeps its row's other hashes");
}

/** For a server, which can leave the rows of old writes out of its reply. */
export async function testRecentRows(t: Test, { look, fill }: Store): Promise<void> {
  const old = nextId();
  const recent = Array.from({ length: 200 }, nextId).slice(-20);
  await fill([old, ...recent].flatMap((id) => accountsOf(id, "2027-01-08 10:00:00")));
  countRowsSince(recent[0]);
  const some = tableIn(await look(), "accounts");
  countRowsSince(undefined);
  t.equal(some.rowsWithIds.length, 4 * recent.length, "the server keeps the rows of an old write");
}

/** Looks at the tables of a service, or at the files of a folder, for a request file's `COUNT`. */
import * as v from "valibot";
import type { NoResult, ServicePath, Services } from "../../../rig/services.ts";
import { messageOf } from "../../../support/errors.ts";
import { idsIn } from "../ids.ts";
import type { Count } from "../syntax/commands.ts";
import { entriesOf, parseJson } from "../syntax/json.ts";
import type { ColumnFigures, Look, TableLook } from "./look.ts";
import { copySqlite } from "./sqlite-copy.ts";
import { lookAtSqlite } from "./sqlite-rows.ts";
import { NO_CLIENT, STORE_SCRIPT, storeVariables } from "./store-script.ts";
import { type Table, TableNames } from "./table-names.ts";
import { summaryOf, Tally } from "./tally.ts";

/** store-queries.ts describes the lines. */
const LINE = v.tupleWithRest([v.string(), v.nullable(v.string()), v.string()], v.unknown());
/** The exit status if the service has no `sh`. */
const NO_PROGRAM = 127;
/** An error quotes this much of the client's message. */
const MESSAGE_MAX = 300;

const namesByCount = new WeakMap<Count, TableNames>();

/** The names are sorted. Never rejects. */
export async function count(
  command: Count,
  services: Services,
  timeoutMs: number,
): Promise<Look | NoResult> {
  const { service, path } = command;
  const counts = await (path === undefined
    ? countStore(command, services, timeoutMs)
    : countPath({ service, path, timeoutMs }, services));
  if ("error" in counts) return counts;
  return new Map([...counts].sort(([left], [right]) => (left < right ? -1 : 1)));
}

async function countStore(
  command: Count,
  services: Services,
  timeoutMs: number,
): Promise<Look | NoResult> {
  const { service } = command;
  const argv = ["sh", "-c", STORE_SCRIPT];
  const result = await services.run({ service, argv, env: storeVariables(timeoutMs), timeoutMs });
  if ("error" in result) return result;
  const { status, stdout, stderr } = result;
  if (status === NO_CLIENT || status === NO_PROGRAM) {
    const clients = "psql, mariadb, mysql or mongosh";
    const others = `For a SQLite file or a folder, write COUNT ${service} /its/path; for another store, use EXEC`;
    return { error: `${service} is no store that COUNT knows: it has no ${clients}. ${others}` };
  }
  const lines = stdout.toString().split("\n");
  // A client may also print notices.
  const isCount = (line: string): boolean => line.startsWith('["');
  const parsed = v.safeParse(v.array(LINE), lines.filter(isCount).map(parseJson));
  if (status !== 0 || !parsed.success) {
    const said = [stderr, ...lines.filter((line) => !isCount(line))].join(" ");
    const message = said.replace(/\s+/g, " ").trim().slice(0, MESSAGE_MAX);
    return { error: `cannot count the rows of ${service} (exit status ${status}): ${message}` };
  }
  const known = namesByCount.get(command) ?? new TableNames();
  namesByCount.set(command, known);
  return lookOfLines(parsed.output, known);
}

function lookOfLines(lines: readonly v.InferOutput<typeof LINE>[], known: TableNames): Look {
  const tables = new Map<string, { readonly table: Table; readonly tally: Tally }>();
  for (const [database, schema, name, ...measured] of lines) {
    const table = [database, schema, name] as const;
    const key = JSON.stringify(table);
    const entry = tables.get(key) ?? { table, tally: new Tally() };
    tables.set(key, entry);
    addLine(entry.tally, measured);
  }
  const entries = [...tables.values()];
  const names = known.of(entries.map(({ table }) => table));
  return new Map(entries.map(({ tally }, index) => [names[index] ?? "", tally.look]));
}

/** A row that only seems to hold an id keeps the server's hashes, like the other rows without one. */
function addLine(tally: Tally, [rows, columns, row]: readonly unknown[]): void {
  if (typeof rows !== "number") tally.addRow(entriesOf(rows));
  else if (idsIn(JSON.stringify(entriesOf(row))).length === 0)
    tally.addFigures(rows, entriesOf(columns).map(figuresOf));
  else for (let copy = 0; copy < rows; copy += 1) tally.addRow(entriesOf(row));
}

function figuresOf([column, printed]: readonly [string, unknown]): [string, ColumnFigures] {
  const numbers = entriesOf(printed).map(([, it]) => (it === null ? undefined : Number(it)));
  const [filled = 0, sum = 0, weighted = 0, digest = 0, lowest = null, highest = null] = numbers;
  return [column, { filled, sum, weighted, digest, lowest, highest }];
}

/** A path that does not exist has no tables, since the first write may create it. */
async function countPath(place: ServicePath, services: Services): Promise<Look | NoResult> {
  const found = await services.inspect(place);
  if ("error" in found) return found;
  if (found.kind === "absent") return new Map();
  if (found.kind === "folder") return new Map([["files", tableOfFolder(found.bytes)]]);
  const files = await copySqlite(
    services,
    { ...place, path: found.target ?? place.path },
    found.bytes,
  );
  if ("error" in files) return files;
  return lookAtSqlite(files).catch((error: unknown) => ({
    error: `cannot read ${place.path} as a SQLite database: ${messageOf(error)}`,
  }));
}

function tableOfFolder(listing: Buffer): TableLook {
  const tally = new Tally();
  for (const column of ["name", "size", "content"]) tally.figuresOf(column);
  for (const [, name, size, text] of listing.toString().matchAll(/(.*?)\0(.*?)\0(.*?)\0/gs)) {
    const content = text ? summaryOf(text) : null;
    tally.addRow(Object.entries({ name, size: Number(size), content }));
  }
  return tally.look;
}

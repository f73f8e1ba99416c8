/** Counts the rows of a service's tables, or the files of a folder, for a request file's `COUNT`. */
import * as v from "valibot";
import type { NoResult, ServicePath, Services } from "../../../rig/services.ts";
import { messageOf } from "../../../support/errors.ts";
import type { Count } from "../syntax/commands.ts";
import { parseJson } from "../syntax/json.ts";
import { copySqlite } from "./sqlite-copy.ts";
import { rowsOfSqlite } from "./sqlite-rows.ts";
import { NO_CLIENT, STORE_SCRIPT, storeVariables } from "./store-script.ts";
import { TableNames } from "./table-names.ts";

type Counts = ReadonlyMap<string, number> | NoResult;

const LINE = v.strictTuple([v.string(), v.nullable(v.string()), v.string(), v.number()]);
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
): Promise<Counts> {
  const { service, path } = command;
  const counts = await (path === undefined
    ? countStore(command, services, timeoutMs)
    : countPath({ service, path, timeoutMs }, services));
  if ("error" in counts) return counts;
  return new Map([...counts].sort(([left], [right]) => (left < right ? -1 : 1)));
}

async function countStore(command: Count, services: Services, timeoutMs: number): Promise<Counts> {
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
  const names = known.of(parsed.output.map(([database, schema, name]) => [database, schema, name]));
  return new Map(parsed.output.map(([, , , rows], index) => [names[index] ?? "", rows]));
}

/** A path that does not exist has no tables, since the first write may create it. */
async function countPath(place: ServicePath, services: Services): Promise<Counts> {
  const found = await services.inspect(place);
  if ("error" in found) return found;
  if (found.kind === "absent") return new Map();
  if (found.kind === "folder") return new Map([["files", found.files]]);
  const files = await copySqlite(services, place, found.bytes);
  if ("error" in files) return files;
  return rowsOfSqlite(files).catch((error: unknown) => ({
    error: `cannot read ${place.path} as a SQLite database: ${messageOf(error)}`,
  }));
}

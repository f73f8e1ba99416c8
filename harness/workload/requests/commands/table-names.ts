/** Gives each table of a server the shortest name that no other table could have. */
import { countsOf } from "../../../check/shared/stats.ts";

/** The schema is null if the server has none. */
export type Table = readonly [database: string, schema: string | null, table: string];

const DEFAULT_SCHEMAS = [null, "public"];

/** The shortest first. The last one is unique, even among names with dots. */
function candidatesOf(table: Table): readonly string[] {
  const [database, schema, name] = table;
  const parts = schema === null ? [database, name] : [database, schema, name];
  return [
    ...(DEFAULT_SCHEMAS.includes(schema) ? [name] : []),
    ...(schema === null ? [] : [`${schema}.${name}`]),
    parts.join("."),
    parts.map((part) => JSON.stringify(part)).join("."),
  ];
}

/** A table keeps its name, also when a namesake appears later. */
export class TableNames {
  readonly #byTable = new Map<string, string>();
  readonly #taken = new Set<string>();

  /** In the order of the tables. */
  of(tables: readonly Table[]): readonly string[] {
    const claims = countsOf(tables.flatMap(candidatesOf));
    const isFree = (name: string): boolean => claims.get(name) === 1 && !this.#taken.has(name);
    return tables.map((table) => {
      const key = JSON.stringify(table);
      const name = this.#byTable.get(key) ?? candidatesOf(table).find(isFree) ?? key;
      this.#byTable.set(key, name);
      this.#taken.add(name);
      return name;
    });
  }
}

/** What the checks of a request file have covered. */
import * as v from "valibot";

export interface CoveredTable {
  readonly name: string;
  /** Its rows hold the ids of the writes. Otherwise its totals are checked. */
  readonly isById: boolean;
  /** The columns whose values or sums are checked. */
  readonly columns: readonly string[];
  /** Those that vary without a fault, and need only stay filled. */
  readonly varying: readonly string[];
}

export interface CoveredRead {
  readonly name: string;
  /** Its file and line. */
  readonly at: string;
  /** For a `COUNT`: how many tables the store has. */
  readonly tableCount?: number;
  /** For a `COUNT`: its service and any path, such as `db`, and the names of all its tables. */
  readonly store?: { readonly name: string; readonly tables: readonly string[] };
  /** For a `COUNT`: the tables that the write changes, and that are checked. */
  readonly tables: readonly CoveredTable[];
  /** The paths of its `@total` lines. */
  readonly totals: readonly string[];
  /** The paths of a reply, or the tables, that vary without a fault. They only keep their floor. */
  readonly varying: readonly string[];
  /** The tables that have changed, although no write touches them. They have lost no rows. */
  readonly changed: readonly string[];
  /** The names on its `@ignore` lines. */
  readonly ignored: readonly string[];
}

export interface Coverage {
  /** The requests of the write, such as `POST http://app:8080/entries`, each with its line. */
  readonly write: readonly { readonly request: string; readonly at: string }[];
  readonly reads: readonly CoveredRead[];
}

const text = v.string();
const texts = v.array(text);

export const coverageSchema: v.GenericSchema<Coverage> = v.object({
  write: v.array(v.object({ request: text, at: text })),
  reads: v.array(
    v.object({
      name: text,
      at: text,
      tableCount: v.exactOptional(v.number()),
      store: v.exactOptional(v.object({ name: text, tables: texts })),
      tables: v.array(
        v.object({ name: text, isById: v.boolean(), columns: texts, varying: texts }),
      ),
      totals: texts,
      varying: texts,
      changed: texts,
      ignored: texts,
    }),
  ),
});

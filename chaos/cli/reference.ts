/** Writes the tables of docs/ that are made from the program: `npm run docs`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HARNESS_ERRORS } from "../../harness/support/errors.ts";
import { errorTable, faultTable, withTable } from "../../reports/text/reference.ts";
import { describeFaults } from "../faults/registry.ts";

/** Documents as they should be, by path. */
export function referenceDocs(root: string): ReadonlyMap<string, string> {
  const tables = {
    "docs/reference/faults.md": faultTable(describeFaults()),
    "docs/reference/errors.md": errorTable(HARNESS_ERRORS),
  };
  return new Map(
    Object.entries(tables).map(([path, table]) => {
      const file = join(root, path);
      return [file, withTable(readFileSync(file, "utf8"), table)] as const;
    }),
  );
}

export function writeReferenceDocs(root: string): void {
  for (const [path, text] of referenceDocs(root)) writeFileSync(path, text);
}

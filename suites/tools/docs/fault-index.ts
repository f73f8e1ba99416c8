/** Generates the tables of harness/record/fault-index.ts from the faults' definitions. */
import { readFileSync } from "node:fs";
import { columnsOf, FAULTS } from "../../../chaos/faults/registry.ts";

export const FAULT_INDEX = "harness/record/fault-index.ts";
const MARK = "// Generated from here on.";

export function faultIndex(): string {
  const wording = FAULTS.flatMap(({ name, words }) => (words === undefined ? [] : [[name, words]]));
  const takeouts = FAULTS.flatMap(({ name, takesOut }) => (takesOut ? [[name, takesOut]] : []));
  const columns = columnsOf().map(({ name, isQuick = false, usesDisks = false }) => [
    name,
    { isQuick, usesDisks },
  ]);
  const before = readFileSync(FAULT_INDEX, "utf8");
  return [
    `${before.split(MARK)[0]}${MARK}\n`,
    mapOf("FAULT_WORDS", "FaultWords", wording),
    mapOf("FAULT_TAKEOUTS", "Takeout", takeouts),
    mapOf("COLUMN_TRAITS", "ColumnTraits", columns),
  ].join("\n");
}

function mapOf(name: string, type: string, entries: readonly unknown[]): string {
  const lines = entries.map((entry) => `  ${JSON.stringify(entry)},\n`).join("");
  const start = `export const ${name}: ReadonlyMap<string, ${type}> = new Map([`;
  return `// biome-ignore format: generated\n${start}\n${lines}]);\n`;
}

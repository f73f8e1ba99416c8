/** Generates the tables of harness/record/fault-index.ts from the compiled faults. */
import { readFileSync, writeFileSync } from "node:fs";

const FAULT_INDEX = new URL("../harness/record/fault-index.ts", import.meta.url);
const REGISTRY = new URL("../dist/chaos/faults/registry.js", import.meta.url);
const MARK = "// Generated from here on.";

/** @returns {Promise<boolean>} whether the file changed, and must be compiled again */
export async function refreshFaultIndex() {
  const { columnsOf, FAULTS } = await import(REGISTRY.href);
  const wording = FAULTS.flatMap(({ name, words }) => (words === undefined ? [] : [[name, words]]));
  const columns = columnsOf().map(({ name, isQuick = false, usesDisks = false }) => [
    name,
    { isQuick, usesDisks },
  ]);
  const before = readFileSync(FAULT_INDEX, "utf8");
  const after = [
    `${before.split(MARK)[0]}${MARK}\n`,
    mapOf("FAULT_WORDS", "FaultWords", wording),
    mapOf("COLUMN_TRAITS", "ColumnTraits", columns),
  ].join("\n");
  if (after !== before) writeFileSync(FAULT_INDEX, after);
  return after !== before;
}

function mapOf(name, type, entries) {
  const lines = entries.map((entry) => `  ${JSON.stringify(entry)},\n`).join("");
  const start = `export const ${name}: ReadonlyMap<string, ${type}> = new Map([`;
  return `// biome-ignore format: generated\n${start}\n${lines}]);\n`;
}

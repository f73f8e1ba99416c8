/** The fault reference, from the faults' definitions. */
import * as v from "valibot";
import { type AnyFault, FAULTS } from "../../../chaos/faults/registry.ts";
import { blocks, code, sentence, table } from "./markdown.ts";

/** faults.md describes these once for all faults. */
const COMMON_FIELDS = ["on", "forMs", "impairs"];

const SAME_IN_SIM = /^the same( with a simulated \w+)?$/;

/** The cells of a field's row, which begin with its name. */
type FieldRow = readonly [name: string, flag: string, meaning: string, fallback: string];

const keyOf = (row: FieldRow): string => row.join("|");

export function faultReference(): string {
  const sorted = FAULTS.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  const shared = sharedRows(sorted.flatMap(fieldRows));
  return blocks(
    "## Faults",
    "The first item under each fault says what it does on real processes. The simulator does the " +
      "same, unless an item says otherwise. [Some fields](#shared-fields) and " +
      "[some rules](faults.md) apply to several faults.",
    ...sorted.map((fault) => faultSection(fault, shared)),
    "### Shared fields",
    fieldTable([...shared.values()]),
  );
}

/** The rows that several faults have alike, by their keys. The page gives each of them once. */
function sharedRows(rows: readonly FieldRow[]): ReadonlyMap<string, FieldRow> {
  const keys = rows.map(keyOf);
  const repeated = rows.filter((row, index) => keys.indexOf(keyOf(row)) < index);
  return new Map(repeated.map((row) => [keyOf(row), row]));
}

function fieldRows({ fields, flags = {} }: AnyFault): readonly FieldRow[] {
  return Object.entries(fields)
    .filter(([field]) => !COMMON_FIELDS.includes(field))
    .map(([field, schema]): FieldRow => {
      const { flag, help = "" } = flags[field] ?? {};
      const fallback: unknown = v.getDefault(schema);
      return [
        code(field),
        flag === undefined ? "" : code(flag),
        help.replace(/ \(default: [^)]*\)/, ""),
        fallback === undefined ? "" : code(JSON.stringify(fallback).replaceAll('"', "")),
      ];
    });
}

function fieldTable(rows: readonly FieldRow[]): string {
  return rows.length === 0 ? "" : table(["Field", "Flag", "Meaning", "Default"], rows);
}

function faultSection(fault: AnyFault, shared: ReadonlyMap<string, FieldRow>): string {
  const { name, summary, effect, proves } = fault;
  const rows = fieldRows(fault);
  const ownRows = rows.filter((row) => !shared.has(keyOf(row)));
  const sharedNames = rows.filter((row) => shared.has(keyOf(row))).map(([field]) => field);
  return blocks(
    `### ${name}`,
    sentence(summary),
    [
      `- ${sentence(effect.local)}`,
      ...(SAME_IN_SIM.test(effect.sim) ? [] : [`- In \`sim\`: ${effect.sim}.`]),
      `- Evidence: ${proves}.`,
      ...(sharedNames.length === 0 ? [] : [`- Shared fields: ${sharedNames.join(", ")}.`]),
    ].join("\n"),
    fieldTable(ownRows),
  );
}

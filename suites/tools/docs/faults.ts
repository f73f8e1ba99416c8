/** The fault reference, from the faults' definitions. */
import * as v from "valibot";
import { type AnyFault, FAULTS } from "../../../chaos/faults/registry.ts";
import { blocks, code, sentence, table } from "./markdown.ts";

/** The page describes these once for all faults. */
const COMMON_FIELDS = ["on", "forMs", "impairs"];

const SAME_IN_SIM = /^the same( with a simulated \w+)?$/;

export function faultReference(): string {
  const sorted = FAULTS.toSorted((left, right) => (left.name < right.name ? -1 : 1));
  return blocks(...sorted.map(faultSection));
}

function faultSection(fault: AnyFault): string {
  const { name, summary, effect, proves, fields, flags = {} } = fault;
  const rows = Object.entries(fields)
    .filter(([field]) => !COMMON_FIELDS.includes(field))
    .map(([field, schema]) => {
      const { flag, help = "" } = flags[field] ?? {};
      const fallback: unknown = v.getDefault(schema);
      return [
        code(field),
        flag === undefined ? "" : code(flag),
        help.replace(/ \(default: [^)]*\)/, ""),
        fallback === undefined ? "" : code(JSON.stringify(fallback).replaceAll('"', "")),
      ];
    });
  return blocks(
    `### ${name}`,
    sentence(summary),
    [
      `- ${sentence(effect.local)}`,
      ...(SAME_IN_SIM.test(effect.sim) ? [] : [`- In \`sim\`: ${effect.sim}.`]),
      `- Evidence: ${proves}.`,
    ].join("\n"),
    rows.length === 0 ? "" : table(["Field", "Flag", "Meaning", "Default"], rows),
  );
}

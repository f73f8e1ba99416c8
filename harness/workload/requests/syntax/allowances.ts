/** Reads the `# @allow` lines of a `.http` request file: what its application does not promise. */
import { LOSS_MAX_MS } from "../../../check/requests/allowances.ts";
import type { ReadAllowances } from "../../../record/request-details.ts";
import { readDurationWithUnit } from "../../../support/input/duration.ts";
import { type Line, mistake } from "./mistake.ts";
import type { Block } from "./syntax.ts";

const EXAMPLES = "Write # @allow loss 30s or # @allow duplicates.";

export function allowLinesOf({ directives }: Block): readonly Line[] {
  return directives.filter(({ name }) => name === "allow");
}

/** @throws HarnessError BAD_SCENARIO */
function parse(lines: readonly Line[]): Omit<ReadAllowances, "wholeLossMs"> {
  let allows: ReadAllowances = {};
  for (const line of lines) {
    const time = /^loss\b(.*)/i.exec(line.text)?.[1];
    const lossMs = readDurationWithUnit(time?.trim() ?? "");
    if (/^duplicates$/i.test(line.text)) allows = { ...allows, duplicates: true };
    else if (time === undefined) throw mistake(line, `cannot allow "${line.text}"`, EXAMPLES);
    else if (lossMs === null || lossMs <= 0 || lossMs > LOSS_MAX_MS)
      throw mistake(line, "@allow loss needs a time with its unit, of up to 10 minutes", EXAMPLES);
    else if (allows.lossMs !== undefined)
      throw mistake(line, "a loss is already allowed here", "Keep one line.");
    else allows = { ...allows, lossMs };
  }
  return allows;
}

/**
 * What a read allows, by its own lines and by those of the write. Undefined without any.
 * @throws HarnessError BAD_SCENARIO
 */
export function allowancesOf(read: Block, writes: readonly Block[]): ReadAllowances | undefined {
  const { lossMs: wholeLossMs, ...ofWrite } = parse(writes.flatMap(allowLinesOf));
  const all = { ...ofWrite, ...(wholeLossMs && { wholeLossMs }), ...parse(allowLinesOf(read)) };
  return Object.keys(all).length === 0 ? undefined : all;
}

/** Reads the `# @allow` lines of a `.http` request file: what its application does not promise. */
import { LOSS_MAX_MS } from "../../../check/requests/allowances.ts";
import type { ReadAllowances, TotalAllowance } from "../../../record/request-details.ts";
import { readDurationWithUnit } from "../../../support/input/duration.ts";
import { parseJson } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import type { Block } from "./syntax.ts";

/** A table or a total that a line names. */
export interface AllowedName {
  readonly name: string;
  readonly at: string;
  /** The line stands above the write, so any read may have that name. */
  readonly isOfWrite: boolean;
}

interface Allowance extends Omit<TotalAllowance, "name"> {
  readonly line: Line;
  /** Empty if it is for the whole read. */
  readonly names: readonly string[];
}

const EXAMPLES =
  "Write # @allow loss 30s, # @allow duplicates or # @allow partial. Each may end with tables or totals.";
/** A time may have a space before its unit. A name that starts with a digit needs quotes. */
const FORM =
  /^(?:(duplicates|partial)|loss(?:\s*([\d.]+\s+(?:ms|s|m|min|h)\b|[-+]?[\d.]\S*))?)(?=\s|$)(.*)/i;
const NAME = /"(?:[^"\\]|\\.)*"|(?:[^\s,"[]|\[[^\]]*\]?)+|"/g;

export function allowLinesOf({ directives }: Block): readonly Line[] {
  return directives.filter(({ name }) => name === "allow");
}

/** @throws HarnessError BAD_SCENARIO */
function parse(line: Line): Allowance {
  const [matched, word = "loss", time, rest = ""] = FORM.exec(line.text) ?? [];
  const names = (rest.match(NAME) ?? []).map((it) => (it.startsWith('"') ? parseJson(it) : it));
  if (matched === undefined || !names.every((name) => typeof name === "string"))
    throw mistake(line, `cannot allow "${line.text}"`, EXAMPLES);
  const kind = word.toLowerCase() as Allowance["kind"];
  if (kind !== "loss" || (time === undefined && names.length > 0)) return { line, kind, names };
  const lossMs = readDurationWithUnit(time ?? "");
  if (lossMs === null || lossMs <= 0 || lossMs > LOSS_MAX_MS)
    throw mistake(line, "@allow loss needs a time with its unit, of up to 10 minutes", EXAMPLES);
  return { line, kind, names, lossMs };
}

/** What the lines without names allow. */
function ofWholeRead(lines: readonly Allowance[]): ReadAllowances {
  const general = lines.filter(({ names }) => names.length === 0);
  const [loss, second] = general.filter(({ kind }) => kind === "loss");
  if (second !== undefined)
    throw mistake(second.line, "a loss is already allowed here", "Keep one line.");
  return {
    ...(loss?.lossMs !== undefined && { lossMs: loss.lossMs }),
    ...(general.some(({ kind }) => kind === "duplicates") && { duplicates: true }),
    ...(general.some(({ kind }) => kind === "partial") && { partial: true }),
  };
}

/** @throws HarnessError BAD_SCENARIO */
export function allowedNamesOf(block: Block, isOfWrite: boolean): readonly AllowedName[] {
  return allowLinesOf(block)
    .map(parse)
    .flatMap(({ names, line }) => names.map((name) => ({ name, at: line.at, isOfWrite })));
}

/**
 * What a read allows, by its own lines and by those of the write. Undefined without any.
 * @throws HarnessError BAD_SCENARIO
 */
export function allowancesOf(
  read: Block,
  writes: readonly Block[],
  hasTotals: boolean,
): ReadAllowances | undefined {
  const [ofWrite, own] = [writes.flatMap(allowLinesOf).map(parse), allowLinesOf(read).map(parse)];
  const { lossMs: wholeLossMs, ...shared } = ofWholeRead(ofWrite);
  const totals = [...ofWrite, ...own].flatMap(({ line: _line, names, ...allowance }) =>
    hasTotals ? names.map((name) => ({ ...allowance, name })) : [],
  );
  const all = {
    ...shared,
    ...(wholeLossMs && { wholeLossMs }),
    ...ofWholeRead(own),
    ...(totals.length > 0 && { totals }),
  };
  return Object.keys(all).length === 0 ? undefined : all;
}

/** Reads the `# @allow` and `# @ignore` lines of a request file: what its application does not promise. */
import { LOSS_MAX_MS } from "../../../check/requests/allowances.ts";
import type { ReadAllowances, TotalAllowance } from "../../../record/request-details.ts";
import { readDurationWithUnit } from "../../../support/input/duration.ts";
import { parseJson } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import type { Block } from "./syntax.ts";

/** A table, a column, a path or a total that a line names. */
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
/** A part of a reply, without an index or a search. */
const PATH = /^(?!.*(?:\[\d+\]|\.\.))(?:\$(?:\.|\[\*\].|\[").|\/\w|body\/line$|Location$)/;

export function allowLinesOf({ directives }: Block): readonly Line[] {
  return directives.filter(({ name }) => name === "allow");
}

/** Undefined if a quoted one is not closed. */
function namesIn(text: string): readonly string[] | undefined {
  const names = (text.match(NAME) ?? []).map((it) => (it.startsWith('"') ? parseJson(it) : it));
  return names.every((name) => typeof name === "string") ? names : undefined;
}

export function ignoreLinesIn({ directives }: Block): readonly Line[] {
  return directives.filter(({ name }) => name === "ignore");
}

/**
 * @param isCount the names are tables and columns, which the proof looks up. Otherwise they are paths
 * @throws HarnessError BAD_SCENARIO
 */
export function ignoredNamesOf(block: Block, isCount: boolean): readonly AllowedName[] {
  return ignoreLinesIn(block).flatMap((line) => {
    const names = namesIn(line.text) ?? [];
    if (names.length > 0 && (isCount || names.every((name) => PATH.test(name))))
      return names.map((name) => ({ name, at: line.at, isOfWrite: false }));
    const hint = isCount
      ? "Name tables or columns, as in # @ignore sessions jobs.attempts."
      : "Name paths of the reply, as in # @ignore $.attempts $.log[*].host. Rows have no order, so write [*] for an index.";
    throw mistake(line, `cannot ignore "${line.text}"`, hint);
  });
}

/** @throws HarnessError BAD_SCENARIO */
function parse(line: Line): Allowance {
  const [matched, word = "loss", time, rest = ""] = FORM.exec(line.text) ?? [];
  const names = namesIn(rest);
  if (matched === undefined || names === undefined)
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

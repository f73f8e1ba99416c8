/** The narrowest lines with which a request file would accept the writes that fail a check. */
import type { Story } from "../../record/story.ts";
import type { Case } from "../durability/cases.ts";
import type { FilesFinding } from "../native/lost-files.ts";
import { allowLineFor, isWhollyAbsent, promisedOf } from "../requests/allowances.ts";
import { CONTAINER, ID_MASK, isFailure, isServed, meets, VARYING } from "../requests/answers.ts";
import { isStalled } from "../requests/read-state.ts";
import { hasTrace, isDoubled, isMiss, type Reading } from "../requests/readings.ts";
import { nameOfPath } from "../requests/tables.ts";
import { isWithin } from "../requests/yardstick.ts";
import { groupBy } from "../shared/stats.ts";
import { typedName } from "../totals/wording.ts";

type Lines = Pick<Story, "allow" | "ignore" | "undone">;

/** A line fits a terminal with its indent. */
const LINE_MAX = 68;

export function ignoreLinesOf(names: readonly string[]): readonly string[] {
  const lines: string[] = [];
  for (const name of [...new Set(names)].map(typedName)) {
    const longer = `${lines.at(-1)} ${name}`;
    if (lines.length > 0 && longer.length <= LINE_MAX) lines.splice(-1, 1, longer);
    else lines.push(`# @ignore ${name}`);
  }
  return lines;
}

function placeOf({ read }: Reading): string {
  return `${(read.source ?? read).name} (${read.at})`;
}

function literalOf(value: string | null): string {
  if (value === null) return "null";
  return /^(-?\d+(\.\d+)?|true|false)$/.test(value) ? value : JSON.stringify(value);
}

/** Every value that the read tests, or else those in which the reply differs. */
function undoneRulesFor({ answer, damage, read }: Reading): readonly string[] {
  if (isFailure(answer) || read.by === "rows") return [];
  const differs = (path: string): boolean =>
    /^\$[^*()]+$/.test(path) && damage.some((it) => it.path === path);
  const unusual = answer.values.filter(
    ({ path, value }) => differs(path) && value !== null && value !== CONTAINER,
  );
  const rules = (answer.found ?? unusual)
    .filter(({ value }) => !value?.includes(VARYING) && !value?.includes(ID_MASK))
    .map(
      ({ path, value }) =>
        `${path.startsWith("$") ? path : `header ${path}`} == ${literalOf(value)}`,
    );
  return [...new Set([...(isServed(answer) ? [] : [`status ${answer.status}`]), ...rules])];
}

/** Undefined unless each read either misses the write, or has a reply that lines can describe. */
function undoneLinesFor(readings: readonly Reading[]): Story["undone"] {
  const undone = readings
    .filter(({ fate }) => fate !== "absent")
    .map((it) => ({
      lines: undoneRulesFor(it).map((rule) => `# @undone ${rule}`),
      above: placeOf(it),
    }));
  return undone.length > 0 && undone.every(({ lines }) => lines.length > 0) ? undone : undefined;
}

/** Whether it has the write's rows and its id, so that ignoring some paths leaves a whole write. */
function differsInPaths({ fate, answer, damage }: Reading, kinds: readonly string[]): boolean {
  const isInner = (path: string): boolean => !["", "$", "$[*]", "body", "/html"].includes(path);
  return (
    fate === "half-done" &&
    meets(answer) &&
    damage.length > 0 &&
    damage.every(({ kind, path }) => kinds.includes(kind) && isInner(path))
  );
}

function ignoring(readings: readonly Reading[]): Lines {
  const namesIn = ({ damage, read, comparison }: Reading): readonly string[] => {
    // An absent write has left no part of a row that it shares with others.
    const paths = damage.length > 0 ? damage.map(({ path }) => path) : comparison.usual.paths;
    const outer = paths.filter((path) => !paths.some((it) => it !== path && isWithin(path, it)));
    return outer.map((path) => nameOfPath(path, read.table));
  };
  const ignore = [...groupBy(readings, placeOf)].map(([above, own]) => ({
    lines: ignoreLinesOf(own.flatMap(namesIn)),
    above,
  }));
  return ignore.length === 0 ? {} : { ignore };
}

/** A line with names takes only tables. It goes above the write if several `COUNT`s have those. */
function allowing(start: string, readings: readonly Reading[]): Lines {
  const above = [...new Set(readings.map(placeOf))];
  const names = [...new Set(readings.map(({ read }) => read.table))];
  if (above.length === 0) return {};
  if (names.includes(undefined)) return { allow: { line: start, above } };
  const line = [start, ...names.map((name) => typedName(name ?? ""))].join(" ");
  return { allow: { line, above: above.length > 1 ? ["the write"] : above } };
}

/** Whether the read also misses a write that it has shown before the faults. */
export function lacksOldWrites({ read, comparison }: Reading): boolean {
  const oldest =
    read.by === "latest"
      ? Object.values(read.answers).slice(0, 1)
      : (read.controls.proven.at(-1) ?? []);
  return (
    oldest.length > 0 && oldest.slice(0, 1).every((it) => comparison.findingOf(it).fate !== "whole")
  );
}

function forLosses(
  cases: readonly Case[],
  misses: readonly Reading[],
  files: FilesFinding | undefined,
  isUndone: boolean,
): Lines {
  const missed = new Set(misses);
  const ages = cases
    .filter(({ write }) => write.readings.some((it) => missed.has(it)))
    .map(({ ageMs }) => ageMs ?? Number.POSITIVE_INFINITY);
  const kinds = [...new Map(misses.map((it) => [it.comparison, it])).values()];
  const isOfCrashes = kinds.every((it) => !lacksOldWrites(it) && !isStalled(it.comparison));
  const line = isOfCrashes
    ? allowLineFor(ages.reduce((oldest, age) => Math.max(oldest, age), 0))
    : undefined;
  // Linux writes each file back by itself, so the next crash may leave a part of such a write.
  const isInSeveralFiles = new Set(files?.files.map(({ path }) => path)).size > 1;
  const isWhole =
    !isInSeveralFiles &&
    (isUndone || cases.every(({ write }) => write.readings.every(isWhollyAbsent)));
  if (line !== undefined)
    return isWhole ? { allow: { line, above: ["the write"] } } : allowing(line, kinds);
  const ofReplies = misses.filter(({ read }) => read.by !== "rows");
  if (!ofReplies.every((it) => differsInPaths(it, ["missing", "changed", "copied"]))) return {};
  const ofTables = kinds.filter(({ read }) => read.by === "rows");
  const hasOwnRows = ({ comparison }: Reading): boolean => comparison.usual.paths.includes("$[*]");
  return {
    ...allowing("# @allow loss", ofTables.filter(hasOwnRows)),
    ...ignoring([...ofReplies, ...ofTables.filter((it) => !hasOwnRows(it))]),
  };
}

/**
 * Empty if no line would settle the check.
 * @param cases all of one check, the story's example first
 * @param files given if unsynced files explain the example
 */
export function linesFor(cases: readonly Case[], files: FilesFinding | undefined): Lines {
  const { check, write } = cases[0] ?? {};
  if (write === undefined || check === "retries") return {};
  if (check === "duplicates") {
    const surplus = cases.flatMap((it) => it.write.readings.filter(isDoubled));
    return allowing(
      "# @allow duplicates",
      surplus.filter(({ read }) => !read.allows?.duplicates),
    );
  }
  const isChanged = (reading: Reading): boolean =>
    differsInPaths(
      reading,
      reading.read.by === "rows" ? ["changed", "missing", "copied"] : ["changed"],
    );
  const undone =
    check === "atomicity" || !write.readings.some(isChanged)
      ? undoneLinesFor(write.readings)
      : undefined;
  // A table that loses old writes too explains why the others have more.
  const isOfAge = cases.every((it) => it.write.readings.filter(isMiss).every(lacksOldWrites));
  const isUnsynced = files !== undefined && cases.every(({ ageMs }) => ageMs !== undefined);
  if (check === "atomicity" && !isUnsynced && !(isOfAge && write.readings.some(isMiss))) {
    if (undone !== undefined) return { undone };
    return allowing(
      "# @allow partial",
      cases.flatMap((it) => it.write.readings.filter(hasTrace)),
    );
  }
  const misses = cases.flatMap((it) => promisedOf(it.write.readings, it.ageMs).filter(isMiss));
  const changed = files === undefined ? misses.filter(isChanged) : [];
  const lost = misses.filter((it) => files !== undefined || !isChanged(it));
  if (lost.length === 0) return ignoring(changed);
  const lines = forLosses(cases, lost, files, undone !== undefined);
  if (lines.allow === undefined && lines.ignore === undefined) return undone ? { undone } : {};
  const ignore = [...(lines.ignore ?? []), ...(ignoring(changed).ignore ?? [])];
  return { ...lines, ...(undone && { undone }), ...(ignore.length > 0 && { ignore }) };
}

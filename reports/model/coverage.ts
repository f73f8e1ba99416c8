/** Sums up what the checks of a request file have covered, in rows of bounded length. */
import type { Coverage, CoveredRead, CoveredTable } from "../../harness/record/coverage.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import type { Fact } from "./fact.ts";
import { clipped, counted, whole } from "./format.ts";
import { sum } from "./lists.ts";
import { type FolderCoverage, folderCoverageOf, type StoreCoverage } from "./request-folder.ts";

/** In characters. A row has 63 of them on each line of an 80-column screen. */
const ROOM = { write: 115, covered: 170, columns: 55, remark: 40, name: 40, request: 63 } as const;

/** The items that fit, at least one, and the number of the others. */
function listed(items: readonly string[], room: number): string {
  const shown: string[] = [];
  let left = room;
  for (const item of items) {
    left -= item.length + 2;
    if (left < 0 && shown.length > 0) break;
    shown.push(item);
  }
  const hidden = items.length - shown.length;
  return shown.join(", ") + (hidden === 0 ? "" : ` and ${whole(hidden)} more`);
}

function short(name: string): string {
  return clipped(name, ROOM.name);
}

function tableText({ name, columns }: CoveredTable): string {
  return `${short(name)} (${listed(columns.map(short), ROOM.columns) || "rows"})`;
}

function coveredBy({ name, tableCount, tables, totals }: CoveredRead): readonly string[] {
  if (tableCount !== undefined) return tables.map(tableText);
  return totals.length === 0 ? [`the reply of ${short(name)}`] : totals.map(short);
}

/** Such as `173 of 176 tables`. Undefined if the write touches every table that was counted. */
export function untouchedIn(reads: readonly CoveredRead[]): string | undefined {
  const all = sum(reads.map(({ tableCount = 0 }) => tableCount));
  const untouched = all - sum(reads.map(({ tables }) => tables.length));
  return untouched > 0 ? `${whole(untouched)} of ${counted(all, "table")}` : undefined;
}

function varyingIn({ tables, varying }: CoveredRead): readonly string[] {
  const columns = tables.flatMap((table) => table.varying.map((it) => `${table.name}.${it}`));
  return [...columns, ...varying];
}

function gapsIn(reads: readonly CoveredRead[]): readonly string[] {
  const named = (label: string, names: readonly string[]): readonly string[] =>
    names.length === 0 ? [] : [`${label}: ${listed([...new Set(names)].map(short), ROOM.remark)}`];
  const untouched = untouchedIn(reads);
  const changed = reads.flatMap((read) => read.changed);
  const ignored = reads.flatMap((read) => read.ignored);
  return [
    ...(untouched === undefined ? [] : [`${untouched}, except for lost rows`]),
    ...named("changed", changed),
    ...named("varying", reads.flatMap(varyingIn)),
    ...named("ignored", ignored),
  ];
}

/** The run's page has the whole lists. */
export function coverageFacts(coverage: Coverage | undefined): readonly Fact[] {
  if (coverage === undefined) return [];
  const { write, reads } = coverage;
  // There may be room for one request, and a form's page says least about the write.
  const isPage = ({ request }: Coverage["write"][number]): number => +request.startsWith("GET ");
  const requests = write
    .toSorted((left, right) => isPage(left) - isPage(right))
    .map(({ request, at }) => `${clipped(request, ROOM.request)} (${at})`);
  // A table says more than the name of a read, so it gets the room first.
  const countsFirst = reads.toSorted((left, right) => right.tables.length - left.tables.length);
  const facts: readonly Fact[] = [
    { label: "write", value: listed(requests, ROOM.write) },
    { label: "covered", value: listed(countsFirst.flatMap(coveredBy), ROOM.covered) || "no data" },
    { label: "not covered", value: gapsIn(reads).join("; ") },
  ];
  return facts.filter(({ value }) => value !== "");
}

/** Such as `12 of 35 tables of db`. */
export function storeText({ name, covered, untouched }: StoreCoverage): string {
  const all = counted(covered.length + untouched.length, "table");
  return `${whole(covered.length)} of ${all} of ${name}`;
}

/** Empty if the writes of every file were read back. */
export function uncheckedText({ files, unchecked }: FolderCoverage): readonly string[] {
  if (unchecked.length === 0) return [];
  const share = `${whole(unchecked.length)} of ${counted(files.length, "request file")}`;
  return [`No data was checked for ${share}: ${listed(unchecked, ROOM.covered)}`];
}

function folderLines(coverage: FolderCoverage): readonly string[] {
  const named = (label: string, tables: readonly string[]): readonly string[] =>
    tables.length === 0 ? [] : [`${label}: ${listed(tables.map(short), ROOM.covered)}`];
  const ofStores = coverage.stores.flatMap((store) => [
    ...named(`The writes cover ${storeText(store)}`, store.covered),
    ...named(`Not covered in ${store.name}, except for lost rows`, store.untouched),
  ]);
  return [...ofStores, ...uncheckedText(coverage)];
}

/** Lines for a summary of several runs. Those of one request file mostly cover the same. */
export function coverageLines(runs: readonly VerdictDocument[]): readonly string[] {
  const ofFolder = folderCoverageOf(runs);
  if (ofFolder !== null) return folderLines(ofFolder);
  const [first = [], ...others] = runs
    .filter(({ coverage }) => coverage !== undefined)
    .map(({ coverage }) => coverageFacts(coverage).map(({ label, value }) => `${label}: ${value}`));
  const isSame = others.every((lines) => lines.join("\n") === first.join("\n"));
  return isSame
    ? first
    : [...first, "That is the first run. The others' pages show how they differ."];
}

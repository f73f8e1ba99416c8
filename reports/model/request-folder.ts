/** What the runs of a folder of request files show together: their tables, and their findings. */
import type { CoveredRead } from "../../harness/record/coverage.ts";
import type { Story, StoryRead } from "../../harness/record/story.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { requestFileOf } from "../../harness/record/variation.ts";
import { groupBy } from "./lists.ts";

type Run = VerdictDocument;

export interface StoreCoverage {
  /** What follows `COUNT`, such as `db`. */
  readonly name: string;
  /** The tables that some write changes, and that are checked. */
  readonly covered: readonly string[];
  readonly untouched: readonly string[];
}

export interface FolderCoverage {
  readonly files: readonly string[];
  /** The files of which no run has read its writes back. */
  readonly unchecked: readonly string[];
  readonly stores: readonly StoreCoverage[];
}

function distinct(names: readonly string[]): readonly string[] {
  return [...new Set(names)].sort();
}

export function filesOf(runs: readonly Run[]): readonly string[] {
  return distinct(runs.flatMap((run) => requestFileOf(run) ?? []));
}

/** Null unless the runs are of a folder. */
export function folderCoverageOf(all: readonly Run[]): FolderCoverage | null {
  const runs = all.filter((run) => requestFileOf(run) !== undefined);
  if (runs.length === 0) return null;
  const files = filesOf(runs);
  const checked = filesOf(runs.filter(({ coverage }) => coverage !== undefined));
  const reads = runs.flatMap(({ coverage }) => coverage?.reads ?? []);
  const names = distinct(reads.flatMap(({ store }) => store?.name ?? []));
  return {
    files,
    unchecked: files.filter((file) => !checked.includes(file)),
    stores: names.map((name) => coverageOfStore(name, reads)),
  };
}

function coverageOfStore(name: string, reads: readonly CoveredRead[]): StoreCoverage {
  const own = reads.filter(({ store }) => store?.name === name);
  const covered = new Set(own.flatMap(({ tables }) => tables.map((table) => table.name)));
  const all = distinct(own.flatMap(({ store }) => store?.tables ?? []));
  return {
    name,
    covered: distinct([...covered]),
    untouched: all.filter((table) => !covered.has(table)),
  };
}

/** The stories of one check that have the same tables and the same cause. */
export interface Finding {
  /** That of the first run. */
  readonly story: Story;
  readonly runs: readonly Run[];
}

/** Empty unless the runs are of a folder. */
export function folderFindingsOf(runs: readonly Run[]): readonly Finding[] {
  const told = runs
    .filter((run) => requestFileOf(run) !== undefined)
    .flatMap((run) => (run.stories ?? []).map((story) => ({ story, run })));
  const groups = groupBy(told, ({ story, run }) => {
    const wrong = story.reads.filter(({ isWhole }) => !isWhole);
    const subjects = wrong.map((read) => subjectOf(read, story, run));
    const places = subjects.length > 0 ? distinct(subjects) : [story.at];
    return JSON.stringify([story.check, places, story.cause ?? story.remedy]);
  });
  return [...groups.values()].flatMap((own) =>
    own.slice(0, 1).map(({ story }) => ({ story, runs: [...new Set(own.map(({ run }) => run))] })),
  );
}

/** A table is the same in every file. Any other read is known only by its line. */
function subjectOf({ name, at }: StoryRead, { title }: Story, { coverage }: Run): string {
  const count = coverage?.reads.find((read) => read.at === at && read.tableCount !== undefined);
  if (count === undefined) return at;
  // A story of totals has the whole `COUNT` as its read, and its tables in its title.
  return JSON.stringify([count.store?.name ?? at, name === count.name ? title : name]);
}

/** The stories to tell of a run, and a sentence on each finding that it shares with other files. */
export function storiesOnce(
  run: Run,
  findings: readonly Finding[],
): { readonly stories: readonly Story[]; readonly remarks: readonly string[] } {
  const own = findings.filter(({ runs }) => runs.includes(run));
  if (own.length === 0) return { stories: run.stories ?? [], remarks: [] };
  const remarks = own.flatMap(({ story, runs }) => {
    const [first = run] = runs;
    const what = `The finding of ${story.check}`;
    if (first !== run) return `${what} is that of ${first.scenario}, seed ${first.seed}.`;
    const others = filesOf(runs).filter((file) => file !== requestFileOf(run));
    return others.length === 0 ? [] : `${what} is also that of ${others.join(", ")}.`;
  });
  return { stories: own.flatMap(({ story, runs }) => (runs[0] === run ? story : [])), remarks };
}

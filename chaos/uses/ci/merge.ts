/** Joins the summaries of shards, and names each shard that is missing, repeated or damaged. */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { upgradeHintOf } from "../../../harness/record/schemas.ts";
import { shortPath } from "../../../harness/support/command-line.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Change, Comparison, Results, RunEntry } from "../../../reports/ci/summary.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { coverageProblems } from "./campaign.ts";
import { inRunOrder } from "./run-batch.ts";
import { kindOf } from "./select.ts";
import { readSummary, SHARD_FILE } from "./summary-file.ts";

interface Part extends Results {
  readonly file: string;
  readonly shard: NonNullable<Results["shard"]>;
}

interface Unusable {
  readonly why: string;
  /** Set if a newer release wrote the file. */
  readonly upgradeHint?: string | undefined;
}

/**
 * Merges every usable shard, so that one lost job does not hide the failures of the others.
 *
 * @throws UsageError if no shard is usable
 */
export function mergeShards(paths: readonly string[], cwd: string): Results {
  const read = paths
    .flatMap((path) => shardFiles(resolve(cwd, path)))
    .map((file) => readPart(file, cwd));
  const unusable = read.filter((part) => "why" in part);
  const { parts, problems } = oneOfEach(read.filter((part) => "file" in part));
  const [first] = parts;
  if (first === undefined) {
    throw new UsageError(
      ["found no shard to merge", ...unusable.map(({ why }) => why)].join("\n  "),
      unusable.find(({ upgradeHint }) => upgradeHint)?.upgradeHint ??
        "Name the --out folders of runs with --shard, or their summary-I-of-N.json files.",
    );
  }
  const explained = unusable.map(({ why, upgradeHint }) =>
    upgradeHint === undefined ? why : `${why}. ${upgradeHint}`,
  );
  const states = parts.flatMap((part) => part.campaign?.parts ?? []);
  const campaign = first.campaign === null ? null : { ...first.campaign, parts: states };
  const inherited = parts.flatMap((part) => part.problems.map((why) => `${part.file}: ${why}`));
  const uncompared = parts.filter(
    ({ baseline }) => baseline === null || baseline.missing !== undefined,
  );
  if (uncompared.length < parts.length) {
    inherited.push(...uncompared.map(({ file }) => `${file} ran without the others' --baseline`));
  }
  const skipped = parts.flatMap((part) => part.skipped);
  const runs = inRunOrder(parts.flatMap((part) => part.runs));
  const comparisons = parts.flatMap(({ baseline }) => baseline ?? []);
  return {
    command: first.command,
    commit: first.commit,
    ...(first.date !== undefined && { date: first.date }),
    project: first.project ?? { commit: null, branch: null },
    runs,
    tests: parts.flatMap(({ tests }) => tests),
    campaign,
    // Each shard lists the scenarios that cannot run, but only its own cells: the pairs of fault
    // and service in a compose file's table.
    skipped: [...new Map(skipped.map((note) => [note.scenario, note])).values()],
    problems: [...explained, ...problems, ...inherited, ...coverageProblems(campaign)],
    baseline: joinComparisons(comparisons, runs),
    shard: null,
  };
}

function shardFiles(path: string): readonly string[] {
  if (kindOf(path) !== "folder") return [path];
  return readdirSync(path, { withFileTypes: true })
    .filter((entry) =>
      entry.isDirectory() ? entry.name !== "node_modules" : SHARD_FILE.test(entry.name),
    )
    .flatMap(({ name }) => shardFiles(join(path, name)));
}

function readPart(path: string, cwd: string): Part | Unusable {
  const file = shortPath(path, cwd);
  try {
    const { summary, isIntact } = readSummary(path);
    if (!isIntact) return { why: `${file} is damaged: its checksum does not match` };
    if (summary.shard === null) return { why: `${file} is not from a run with --shard` };
    const runs = summary.runs.map((run) => relocated(run, dirname(path)));
    return { ...summary, shard: summary.shard, runs, file };
  } catch (error: unknown) {
    if (error instanceof UsageError)
      return { why: error.message, upgradeHint: upgradeHintOf(error) };
    throw error;
  }
}

/** Run folders travel with their summary when a CI job's artifact is downloaded. */
function relocated(run: RunEntry, folder: string): RunEntry {
  const record = join(folder, "runs", basename(run.record));
  return existsSync(record) ? { ...run, record } : run;
}

/** Picks the batch that most files belong to, and the first file for each of its shards. */
function oneOfEach(all: readonly Part[]): { parts: readonly Part[]; problems: readonly string[] } {
  const batches = groupBy(all, ({ commit, shard }) => `${commit} ${shard.batch} ${shard.count}`);
  const [own = [], ...foreign] = [...batches.values()].sort((a, b) => b.length - a.length);
  const problems = foreign
    .flat()
    .map(({ file }) => `${file} is left out: its commit, scenarios, seeds or options differ`);
  const parts: Part[] = [];
  const count = own[0]?.shard.count ?? 0;
  for (let index = 1; index <= count; index += 1) {
    const found = own.filter(({ shard }) => shard.index === index);
    const files = found.map(({ file }) => file).join(", ");
    if (found.length === 0) problems.push(`shard ${index}/${count} is missing`);
    if (found.length > 1) problems.push(`shard ${index}/${count} is repeated: ${files}`);
    parts.push(...found.slice(0, 1));
  }
  return { parts, problems };
}

function joinComparisons(all: readonly Comparison[], runs: readonly RunEntry[]): Comparison | null {
  const first = all.find(({ missing }) => missing === undefined) ?? all[0];
  if (first === undefined) return null;
  const compared = new Set(all.flatMap((part) => part.compared));
  const unmatched = new Set(all.flatMap((part) => part.unmatched));
  const regressions = groupBy(
    all.flatMap((part) => part.regressions),
    ({ scenario }) => scenario,
  );
  // Another shard may hold a seed that still fails.
  const repaired = [...new Set(all.flatMap((part) => part.repaired ?? []))].filter((name) =>
    runs.every(({ verdict }) => verdict.scenario !== name || verdict.verdict === "pass"),
  );
  const { repaired: _ofFirst, ...shared } = first;
  return {
    ...shared,
    ...(repaired.length > 0 && { repaired: repaired.sort() }),
    ...(first.changes && { changes: joinChanges(all.flatMap(({ changes = [] }) => changes)) }),
    compared: [...compared].sort(),
    unmatched: [...unmatched].filter((name) => !compared.has(name)).sort(),
    regressions: [...regressions].map(([scenario, notes]) => {
      const verdict = notes.some((note) => note.verdict === "fail") ? "fail" : "unknown";
      return { scenario, verdict, why: notes.map(({ why }) => why).join("; ") };
    }),
  };
}

/** As without shards, a scenario shows its compared runs if it has any. */
function joinChanges(all: readonly Change[]): readonly Change[] {
  const sorted = all.toSorted((left, right) => left.scenario.localeCompare(right.scenario, "en"));
  return [...groupBy(sorted, ({ scenario }) => scenario)].map(([scenario, parts]) => {
    const compared = parts.filter(({ notCompared }) => notCompared === undefined);
    const shown = compared.length > 0 ? compared : parts;
    const before = shown.flatMap((part) => part.before);
    const after = shown.flatMap((part) => part.after);
    const wasOverloaded = shown.some((part) => part.wasOverloaded);
    return { ...shown[0], scenario, before, after, ...(wasOverloaded && { wasOverloaded }) };
  });
}

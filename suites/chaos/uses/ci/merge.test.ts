/**
 * `merge` combines the summaries of a batch that was split into shards. A problem in any shard
 * decides the merged verdict, whichever position the shard has.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { mergeShards } from "../../../../chaos/uses/ci/merge.ts";
import { encodeSummary, summaryFileName } from "../../../../chaos/uses/ci/summary-file.ts";
import type { CampaignState } from "../../../../harness/record/campaign-file.ts";
import { listedMarks } from "../../../../harness/systems/pair/sim/marks.ts";
import { summarizeResults } from "../../../../reports/ci/cases.ts";
import type { Comparison, Results, RunSummary } from "../../../../reports/ci/summary.ts";
import { entry } from "./entries.ts";

const root = mkdtempSync(join(tmpdir(), "faultline-merge-"));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const POSITIONS = [1, 2, 3];
const COMPARED: Comparison = { commit: "old", compared: ["a/b"], unmatched: [], regressions: [] };

/** Merges three shards. Each has one passing run, unless `changesOf` says otherwise. */
function merged(changesOf: (index: number) => Partial<Results>): RunSummary {
  const folder = mkdtempSync(join(root, "shards-"));
  for (const index of POSITIONS) {
    const shard = { index, count: POSITIONS.length, batch: "same" };
    const runs = [entry(100, { seed: index })];
    const own = { command: "run", commit: "abc", runs, shard, ...changesOf(index) } as const;
    writeFileSync(join(folder, summaryFileName(shard)), encodeSummary(summarizeResults(own)));
  }
  return summarizeResults(mergeShards(["."], folder));
}

/** A shard of `sim` that has finished one seed. `marks` counts coverage points (rare branches). */
function campaignOf(seed: number, changes: Partial<CampaignState>, requireMarks = false) {
  const state: CampaignState = {
    ...{ schema: 1, profile: "calm", level: 2, commit: "abc", first: seed, last: seed },
    ...{ done: 1, next: seed + 1, early: [], failures: [], marks: {} },
    ...{ simulatedUs: 1, steps: 1, busyMs: 1, tookMs: 1, ...changes },
  };
  return { command: "sim", runs: [], campaign: { parts: [state], requireMarks } } as const;
}

await t.test("complete shards that pass merge as pass", async (t) => {
  const passed = { verdict: "pass", counts: { pass: 3 } };
  for (const changesOf of [
    () => ({}),
    () => ({ baseline: COMPARED }),
    (index: number) => campaignOf(index, {}),
  ])
    t.match(merged(changesOf), passed);
});

await t.test("a repair in one shard counts unless another shard still fails", async (t) => {
  const unpaired = { ...COMPARED, compared: [], unmatched: ["a/b"] };
  const repairedIn2 = (index: number): Partial<Results> => ({
    baseline: index === 2 ? { ...unpaired, repaired: ["a/b"] } : unpaired,
  });
  t.match(merged(repairedIn2), { verdict: "pass", baseline: { repaired: ["a/b"] } });
  const runs = [entry(100, { seed: 3, verdict: "fail" })];
  const failing = merged((index) => ({ ...repairedIn2(index), ...(index === 3 && { runs }) }));
  t.same([failing.verdict, failing.baseline?.repaired], ["fail", undefined]);
});

for (const at of POSITIONS) {
  const withOne = (own: Partial<Results>, others: Partial<Results> = {}): RunSummary =>
    merged((index) => (index === at ? own : others));

  await t.test(`shard ${at} of 3 keeps the merge from passing`, async (t) => {
    const interrupted = withOne({ problems: ["interrupted after 1 of 9 runs"] });
    t.equal(interrupted.verdict, "unknown", "when it was interrupted");
    t.strictSame(interrupted.problems, [`summary-${at}-of-3.json: interrupted after 1 of 9 runs`]);

    for (const verdict of ["fail", "unknown", "broken"] as const)
      t.equal(withOne({ runs: [entry(100, { seed: at, verdict })] }).verdict, verdict, verdict);

    for (const verdict of ["fail", "unknown"] as const) {
      const regressions = [{ scenario: "a/b", why: "downtime rose", verdict }];
      const summary = withOne({ baseline: { ...COMPARED, regressions } }, { baseline: COMPARED });
      t.match(summary, { verdict, baseline: { regressions } }, `with a regression: ${verdict}`);
    }

    const uncompared = withOne({}, { baseline: COMPARED });
    t.match(uncompared, { verdict: "unknown", problems: [/without the others' --baseline/] });
    t.match(withOne({ commit: "other" }), { verdict: "unknown", problems: [/is left out/] });

    const failure = { seed: at, checks: [], why: [], replay: "", record: "" };
    const failures = [{ ...failure, verdict: "fail" as const }];
    const campaign = merged((index) => campaignOf(index, index === at ? { failures } : {}));
    t.match(campaign, { verdict: "fail", counts: { pass: 2, fail: 1 } }, "with a failed seed");
  });

  await t.test(`a coverage point that only shard ${at} reached counts`, async (t) => {
    const [rare = "", ...common] = listedMarks(2);
    const reaching = (index: number, points: readonly string[]): Partial<Results> =>
      campaignOf(index, { marks: Object.fromEntries(points.map((point) => [point, 1])) }, true);
    t.equal(merged((index) => reaching(index, index === at ? [rare] : common)).verdict, "pass");
    const missed = merged((index) => reaching(index, index === at ? [] : common));
    t.match(missed, { verdict: "unknown", problems: [`not reached: ${rare}`] });
  });
}

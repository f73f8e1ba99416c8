/** The words and the page of a series of failovers. */
import t from "tap";
import type { Failover, VerdictDocument } from "../../harness/record/types.ts";
import { forkRandom } from "../../harness/workload/random/forked-random.ts";
import { runPage } from "../../reports/html/run.ts";
import { html } from "../../reports/html/template.ts";
import { failoverText, findableShare } from "../../reports/model/failovers.ts";
import { RELEASED } from "./sample-runs.ts";

/** Failover n was down for 100 n ms. */
function seriesOf(all: readonly Failover["writes"][], changes: object = {}): VerdictDocument {
  const [first] = RELEASED.verdict.recovery;
  const named = { fault: "kill-host", target: "<a>" };
  const each = all.map((writes, index) => ({ ...named, atMs: 5_000 * index, writes }));
  const recovery = all.flatMap((_, index) =>
    first === undefined ? [] : { ...first, ...named, interruptionMs: 100 * (index + 1) },
  );
  return { ...RELEASED.verdict, recovery, failovers: { planned: all.length, each }, ...changes };
}

const twenty = (writes: Failover["writes"]) => Array.from({ length: 20 }, () => writes);

await t.test("a pass is worth its failovers, and not its writes", async (t) => {
  t.equal(
    failoverText([seriesOf(twenty({ absent: 5, whole: 3 }))]),
    "failovers 20 (downtime 100 ms to 2,000 ms, median 1,000 ms, p95 1,900 ms); " +
      "interrupted 160 writes in 20 failovers (60 stored without a reply, 100 not stored); " +
      "worth a bug that shows in under 14 % of failovers could have been missed " +
      "(95 % confidence, from 20 failovers whose interrupted writes were checked)",
  );
  t.match(failoverText([seriesOf(twenty({ absent: 1 }))]), "under 14 %");
  const twoRuns = [seriesOf(twenty({ whole: 1 })), seriesOf(twenty({ whole: 1 }))];
  t.match(failoverText(twoRuns), "under 7.3 %", "runs add up");
  t.match(failoverText([seriesOf([{ absent: 8 }, {}, { unread: 8 }])]), "under 95 %");
  t.match(failoverText([seriesOf(twenty({}))]), /interrupted no write; worth .* proves nothing/);
  t.match(failoverText([seriesOf(twenty({ cut: 2 }))]), "proves nothing");
  const notJudged = [{ name: "atomicity", why: "one read" }];
  t.match(failoverText([seriesOf([{ whole: 1 }], { notJudged })]), "half-done writes were not");
  t.notMatch(failoverText([seriesOf([{ "half-done": 1 }], { verdict: "fail" })]), "worth");
  t.equal(failoverText([RELEASED.verdict]), "");
});

await t.test("a bug as common as the figure is missed in 5 % of series", async (t) => {
  const random = forkRandom(1, "bug");
  const shows = (): boolean => random.below(1e6) < 1e6 * findableShare(20);
  const series = Array.from({ length: 10_000 }, () => Array.from({ length: 20 }, shows));
  const missed = series.filter((failovers) => !failovers.includes(true)).length;
  t.ok(missed > 420 && missed < 580, `${missed} of 10,000`);
});

await t.test("the page draws each failover, and what became of its writes", async (t) => {
  const verdict = seriesOf([{ absent: 7 }, { absent: 4, "half-done": 2 }], { verdict: "fail" });
  const page = html`${runPage({ verdict, record: "" }, { hasCharts: false, eventsMax: 0 })}`.markup;
  for (const title of ["1: 100 ms", "2: 200 ms", "1: 7 writes not stored", "2: 2 writes half done"])
    t.match(page, `<title>failover ${title}</title>`);
  t.match(page, "kill-host of &#60;a&#62;");
  t.notMatch(page, "<a>");
});

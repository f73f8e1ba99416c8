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
    "failovers 20 (downtime 100 ms to 2,000 ms, median 1,050 ms, p95 1,900 ms); " +
      "aimed none (no failover was timed to a disk flush); " +
      "interrupted 160 writes in 20 failovers (60 stored without a reply, 100 not stored); " +
      "worth this pass rules out a bug that shows in 14 % of failovers or more; " +
      "more failovers find rarer ones " +
      "(95 % confidence, from 20 failovers whose interrupted writes were checked)",
  );
  t.match(failoverText([seriesOf(twenty({ absent: 1 }))]), "in 14 %");
  const twoRuns = [seriesOf(twenty({ whole: 1 })), seriesOf(twenty({ whole: 1 }))];
  t.match(failoverText(twoRuns), "in 7.3 %", "runs add up");
  t.match(failoverText([seriesOf([{ absent: 8 }, {}, { unread: 8 }])]), "in 95 %");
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

/** Every second failover is aimed, at each of a write's flushes in turn. */
function mixOf(count: number, flushes: number): VerdictDocument {
  const series = seriesOf(Array.from({ length: count }, () => ({ absent: 1 })));
  const each = (series.failovers?.each ?? []).map((failover, index) => {
    const nth = (index - 1) / 2;
    const aim = { flush: (nth % flushes) + 1, flushes, isAlone: nth < flushes, files: ["<a>"] };
    return index % 2 === 0 ? failover : { ...failover, aim };
  });
  return { ...series, failovers: { planned: count, each } };
}

await t.test("a mix says what was aimed, and is worth its random failovers", async (t) => {
  const text = failoverText([mixOf(10, 14)]);
  t.match(
    text,
    "aimed 5 failovers timed to a disk flush, where a crash can split a write " +
      "(they hit 5 of a write's 14 flushes)",
  );
  t.match(text, /in 45.1 % of random failovers or more.*\(95 % confidence, from 5 random/);
  t.match(failoverText([mixOf(10, 2)]), "they hit 2 of a write's 2 flushes");
  t.notMatch(failoverText([seriesOf([{ absent: 1 }])]), "aimed", "one failover reads as it did");
});

await t.test("the figure of a mix holds for simulated bugs of that frequency", async (t) => {
  const random = forkRandom(1, "bugs");
  const SERIES = 20_000;
  /** @param flush after which an aimed crash shows the bug; 0 if none does */
  const missedShare = ({ failovers }: VerdictDocument, share: number, flush: number): number => {
    const shows = ({ aim }: Failover): boolean =>
      aim === undefined ? random.below(1e6) < 1e6 * share : aim.isAlone && aim.flush === flush;
    const found = Array.from({ length: SERIES }, () => failovers?.each.some(shows));
    return found.filter((isFound) => !isFound).length / SERIES;
  };
  for (const count of [2, 5, 10, 20, 60]) {
    const mix = mixOf(count, 14);
    const share = Number(/shows in ([\d.]+) %/.exec(failoverText([mix]))?.[1]) / 100;
    for (const flush of [0, 1, 14]) {
      const missed = missedShare(mix, share, flush);
      t.ok(missed < 0.06, `${count} failovers, flush ${flush}: ${missed} missed`);
    }
    t.ok(missedShare(mix, share, 0) > 0.04, "it claims no less than it can");
    t.ok(
      missedShare(mix, findableShare(count), 0) > 0.12,
      "counting the aimed ones would be false",
    );
  }
});

await t.test("the page marks the aimed failovers", async (t) => {
  const report = { verdict: mixOf(2, 2), record: "" };
  const page = html`${runPage(report, { hasCharts: false, eventsMax: 0 })}`.markup;
  t.match(page, "<title>failover 1: 100 ms</title>");
  t.match(page, /<title>failover 2: 200 ms, aimed after the write.*s flush 1 of 2, to &/);
  t.notMatch(page, "<a>");
});

await t.test("the page draws each failover, and what became of its writes", async (t) => {
  const verdict = seriesOf([{ absent: 7 }, { absent: 4, "half-done": 2 }], { verdict: "fail" });
  const page = html`${runPage({ verdict, record: "" }, { hasCharts: false, eventsMax: 0 })}`.markup;
  for (const title of ["1: 100 ms", "2: 200 ms", "1: 7 writes not stored", "2: 2 writes half done"])
    t.match(page, `<title>failover ${title}</title>`);
  t.match(page, "kill-host of &#60;a&#62;");
  t.notMatch(page, "<a>");
});

await t.test("a failover that missed its aim is no random trial", async (t) => {
  const series = seriesOf([{ absent: 1 }, { absent: 1 }]);
  const each = (series.failovers?.each ?? []).map((failover, index) =>
    index === 0 ? failover : { ...failover, hasMissedAim: true as const },
  );
  t.match(
    failoverText([{ ...series, failovers: { planned: 2, each } }]),
    /none \(1 failover came after the held flush was released.*in 95 % of random/,
  );
  t.match(failoverText([series]), "in 77.7 % of failovers");
});

/** A recording gets no yes for time that it does not cover. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { judgeSamples } from "../../../../../chaos/uses/distance/decision/coverage.ts";
import { recoveryOf } from "../../../../../chaos/uses/distance/decision/recovery.ts";
import { readRecording } from "../../../../../chaos/uses/distance/load/recording/recording.ts";
import { objectivesOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import type { Sweep } from "../../../../../reports/limits/sweep.ts";
import { point } from "../../../../reports/slow/limits/support.ts";
import { IOSTAT_BANNER, iostatReport } from "../../../../support/iostat.ts";
import { sized } from "../../../../support/size.ts";
import { ask } from "./support.ts";

/** The KiB of payload that 100 Mbit/s carry in a second. */
const LINK_KIB = (12.5e6 * 1_448) / 1_514 / 1_024;
const FLAGS = "--rtt 30ms --load load --bandwidth 100Mbit";

/** Seconds at a multiple of the link. Null: iostat did not run. */
type Sample = readonly [seconds: number, share: number | null];

const minutes = (count: number, share: number | null): Sample[] =>
  Array.from({ length: count }, () => [60, share]);

function iostatOf(samples: readonly Sample[], firstShare = 0.01): string {
  let second = 0;
  const start = (): string => IOSTAT_BANNER + iostatReport(second, firstShare * LINK_KIB);
  let text = start();
  for (const [seconds, share] of samples) {
    second += seconds;
    text += share === null ? start() : iostatReport(second, share * LINK_KIB);
  }
  return text;
}

const folder = t.testdir({ load: iostatOf(minutes(3, 0.5)) });
await ask(folder, `${FLAGS} --objective rpo<15m`);
const STORED = readFileSync(join(folder, ".faultline/limits/latest/sweep.json"), "utf8");

/** The same question about another file, without the time that a page takes to draw. */
async function sweepOf(load: string, device?: string): Promise<Sweep> {
  writeFileSync(join(folder, "load"), load);
  const { recording } = await readRecording({ file: "load", device }, folder);
  return { ...(JSON.parse(STORED) as Sweep), recording };
}

async function recoveryFor(samples: readonly Sample[], boundMinutes: number) {
  return recoveryOf(await sweepOf(iostatOf(samples)), objectivesOf([`rpo < ${boundMinutes}m`]));
}

await t.test(
  "a backlog that meets a gap or an end is undecided, unless it already misses",
  async (t) => {
    const quiet = minutes(30, 0.1);
    const burst = minutes(2, 2);
    const open = (why: RegExp) => ({ answer: "undecided", doubt: "gap", why });
    const inGap = (condition: RegExp) => ({ answer: "undecided", doubt: "gap", condition });
    const rewritten = { answer: "undecided", doubt: "rewrites" };
    for (const [parts, decision] of [
      [[quiet, burst, quiet], { answer: "yes" }],
      [[quiet, minutes(1, null), quiet, burst, quiet], open(/does not cover/)],
      [[quiet, burst], open(/meets the end/)],
      [[burst, quiet], open(/meets the start/)],
      [
        [quiet, burst, minutes(1, null), quiet],
        inGap(/^yes if the gap of 60 s after 03\/02\/2026 00:32:00/),
      ],
      [[quiet, minutes(1, null), burst, quiet], inGap(/hides under/)],
      [[quiet, minutes(20, null), quiet], open(/does not cover/)],
      [[quiet, minutes(8, 2)], rewritten],
      [[quiet, minutes(8, 3)], { answer: "no" }],
      // The mean of what was recorded is above the link.
      [[burst], open(/meets the start/)],
      [[burst, minutes(58, null), burst], open(/meets the start/)],
      [[minutes(8, 3)], { answer: "no" }],
      // Joined, the two bursts would miss the objective.
      [
        [quiet, minutes(5, 2), minutes(9, null), minutes(5, 2), quiet],
        { answer: "undecided", condition: /^yes if .*gap of 9 min/ },
      ],
    ] as const) {
      t.match((await recoveryFor(parts.flat(), 15))?.decision, decision);
    }
  },
);

await t.test("a burst in one late report has the lag of that burst", async (t) => {
  const quiet = Array.from({ length: 300 }, (): Sample => [1, 0]);
  const recovery = await recoveryFor([...quiet, [30, 8], ...quiet], 1);
  t.equal(recovery?.decision?.answer, "no");
  t.equal(Math.round((recovery?.lag?.worstMs ?? 0) / 1_000), 240);
});

await t.test("a mirror's bandwidth gets a yes only if no second can fill the link", async (t) => {
  const fine = Array.from({ length: 6 }, (): Sample => [1, 0.5]);
  const onLink = point(30, { bandwidth: { needed: 1, link: 12.5e6 } });
  for (const [load, doubt] of [
    [iostatOf(fine), undefined],
    [iostatOf(minutes(3, 1 / 61)), undefined],
    [iostatOf(minutes(3, 1 / 59)), "burst"],
    [iostatOf([...fine, [10, 0.5]]), "burst"],
    [iostatOf([...fine, [10, null], ...fine]), "gap"],
    [iostatOf([...fine, [300, null], ...fine]), "gap"],
    [iostatOf(fine, 2), "gap"],
  ] as const)
    t.equal(judgeSamples(await sweepOf(load), onLink)[0]?.doubt, doubt);
  const { curve } = await ask(t.testdir({ load: iostatOf(minutes(3, 0.5)) }), FLAGS);
  t.has(curve, {
    decision: {
      answer: "undecided",
      doubt: "burst",
      condition: "yes if a mean over 60 s hides no second with over 11.9 MB",
    },
    answers: { bandwidth: "undecided" },
  });
});

await t.test("removing or merging samples never gains a yes", async (t) => {
  const random = forkRandom(111, "coverage");
  const seen = { no: 0, yes: 0, undecided: 0 };
  const turned: string[] = [];
  for (let round = 0; round < sized({ small: 60, full: 1_000 }); round += 1) {
    const peak = 1.1 + random.below(30) / 10;
    const bursts = Array.from({ length: 1 + random.below(3) }, () => [
      ...minutes(1 + random.below(6), peak),
      ...minutes(1 + random.below(30), random.below(50) / 100),
    ]);
    const whole = [...minutes(20, 0.2), ...bursts.flat(), ...minutes(20, 0.2)];
    const bound = 3 + random.below(25);
    const answerOf = async (samples: readonly Sample[]) =>
      (await recoveryFor(samples, bound))?.decision?.answer ?? "undecided";
    const answer = await answerOf(whole);
    seen[answer] += 1;
    if (answer === "yes") continue;
    const from = 1 + random.below(whole.length - 2);
    const count = Math.min(whole.length - 1 - from, 1 + random.below(25));
    const size = 2 + random.below(15);
    const merges = [
      whole.toSpliced(from, count, merged(whole.slice(from, from + count))),
      whole.flatMap((_, at) => (at % size === 0 ? [merged(whole.slice(at, at + size))] : [])),
    ];
    const stretchRemoved = whole.toSpliced(from, count, [60 * count, null]);
    const fifthRemoved = whole.map(
      ([seconds, share]): Sample => [seconds, random.below(5) === 0 ? null : share],
    );
    const burstsRemoved = whole.map(
      ([seconds, share]): Sample => [seconds, share === peak ? null : share],
    );
    const removals = [stretchRemoved, fifthRemoved, burstsRemoved];
    for (const [kind, samples] of [...merges, ...removals].entries())
      if ((await answerOf(samples)) === "yes") turned.push(`round ${round}, change ${kind}`);
  }
  t.same(turned, []);
  t.ok(seen.no > 10 && seen.yes > 10, `whole recordings: ${JSON.stringify(seen)}`);
});

const csvOf = (head: string, seconds: number, rates: readonly (number | string | null)[]): string =>
  [
    `time,${head}`,
    ...rates.map((rate, row) => `${1_772_445_600 + seconds * row},${rate ?? ""}`),
  ].join("\n");
const times = <Rate>(count: number, rate: Rate): Rate[] =>
  Array.from({ length: count }, () => rate);
const ofFile = async (load: string, bound = "15m") =>
  recoveryOf(await sweepOf(load), objectivesOf([`rpo < ${bound}`]));

await t.test("a gap withholds a yes only if a disk could write enough in it", async (t) => {
  const withGap = (gap: readonly (number | null)[]) =>
    ofFile(csvOf("B/s", 1, [...times(100, 1e5), ...gap, ...times(1_000, 1e5)]));
  const { decision, gapBytes = 0 } = (await withGap([null])) ?? {};
  t.equal(decision?.answer, "yes");
  t.equal((await withGap([gapBytes]))?.decision?.answer, "yes", "with those bytes in it");
  t.equal((await withGap([1.02 * gapBytes]))?.decision?.answer, "no");
  t.equal(
    (await withGap(times(10, null)))?.decision?.condition,
    "yes if the gap of 10 s after 2026-03-02 UTC 10:01:39 hides under 10.6 GB",
  );
});

await t.test("a blank cell of one disk hides no writes of another", async (t) => {
  const withRows = async (early: readonly string[]) => {
    const load = csvOf("a MB/s,b MB/s", 60, [...early, ...times(200, "0,0")]);
    return recoveryOf(await sweepOf(load, "a MB/s,b MB/s"), objectivesOf(["rpo < 15m"]));
  };
  for (const first of ["0,", "0,0"]) {
    // 72 GB take the link 100 minutes.
    const { decision, lag } = (await withRows([first, ...times(30, "40,")])) ?? {};
    t.same([decision?.answer, Math.round((lag?.worstMs ?? 0) / 60_000)], ["no", 100], first);
  }
  t.match((await withRows(["1,"]))?.decision?.condition, /^yes if the gap of 60 s/);
  t.equal((await withRows(["1,1"]))?.decision?.answer, "yes");
});

await t.test("means that overlap hide no burst", async (t) => {
  // 1.5 GB in an instant take the link 125 s.
  const rates = [...times(20, 0), ...times(10, 5e6), ...times(20, 0)];
  const smoothed = await ofFile(csvOf("rate(disk_bytes_total[5m])", 30, rates), "2m");
  t.equal(smoothed?.decision?.condition, "yes if the load is even within each 5 min");
  t.equal(smoothed?.linkAlone?.withBursts, 105e6 / 8);
  t.equal((await ofFile(csvOf("B/s", 30, rates), "2m"))?.decision?.answer, "yes");
});

await t.test("a missing unit withholds the answer, unless every unit gives a no", async (t) => {
  for (const [rate, headline] of [
    [39_062, 'yes if "Value" is in bytes a second'],
    [3e8, "undecided"],
    [3e10, "no"],
  ] as const) {
    const load = csvOf("Value", 300, times(48, rate));
    const decision = (await ofFile(load))?.decision;
    t.equal(decision?.condition ?? decision?.answer, headline);
  }
  const dir = t.testdir({ load: csvOf("Value", 300, times(48, 3e8)) });
  t.match(await ask(dir, FLAGS), { status: 2, curve: { decision: { doubt: "unit" } } }, "a mirror");
  t.match(
    await ask(dir, FLAGS.replace("30ms", "5,30ms")),
    { status: 2, answer: /is undecided/, reasons: [/names no unit/] },
    "a range",
  );
  t.match(await ask(dir, `${FLAGS} --objective rpo<15m --load-unit B/5min`), {
    status: 0,
    answer: /: yes$/,
  });
});

function merged(samples: readonly Sample[]): Sample {
  const seconds = samples.reduce((sum, [length]) => sum + length, 0);
  return [
    seconds,
    samples.reduce((sum, [length, share]) => sum + length * (share ?? 0), 0) / seconds,
  ];
}

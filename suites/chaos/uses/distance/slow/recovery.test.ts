/** Asks `faultline limits` about a load in bytes, and about a recovery site's lag. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import type { Findings } from "../../../../../reports/limits/curves.ts";
import { IOSTAT_BANNER, iostatReport } from "../../../../support/iostat.ts";
import { commandHere } from "../../../cli/here.ts";
import { ask, pingFile } from "./support.ts";

/** The KiB of payload that 10 Mbit/s carry in a second. */
const LINK_KIB = (1.25e6 * 1_448) / 1_514 / 1_024;
const FLAGS = "--rtt 30ms --load load --bandwidth";

/** An hour in samples of a minute, each a multiple of the link. */
const hourOf = (shareAt: (minute: number) => number) => ({
  load:
    IOSTAT_BANNER +
    Array.from({ length: 61 }, (_, at) =>
      iostatReport(60 * at, at === 0 ? 1 : LINK_KIB * shareAt(at)),
    ).join(""),
});
const BURST = hourOf((minute) => (minute > 10 && minute <= 15 ? 3 : 0.5));

await t.test("the copy is behind until a burst has drained, so order counts", async (t) => {
  const dir = t.testdir(BURST);
  const { answer, recovery } = await ask(dir, `${FLAGS} 10Mbit --objective rpo<15m`);
  t.same([answer, recovery?.decision?.doubt], ["30 ms round trip: undecided", "rewrites"]);
  // Five minutes leave ten minutes of the link, which drain at half of it.
  t.equal(Math.round((recovery?.lag?.worstMs ?? 0) / 1_000), 25 * 60);
  t.match(recovery?.lag, { behindSince: "03/02/2026 00:10:00", worstAt: /00:3(4:59|5:00)/ });
  t.equal(recovery?.leastBandwidth, 13.7e6 / 8, "20.5 minutes of the link within 15");
  t.match(
    readFileSync(join(dir, ".faultline/limits/latest/report.html"), "utf8"),
    /Load over time.*Lag over time/s,
  );
  const again = await commandHere(
    dir,
    ..."limits --from .faultline/limits/latest --objective rpo<28m".split(" "),
  );
  t.match(again.out, /^30 ms round trip: yes\nLoad: sda in load/);
  const spread = t.testdir(hourOf((minute) => (minute % 12 === 4 ? 3 : 0.5)));
  t.match((await ask(spread, `${FLAGS} 10Mbit --objective rpo<15m`)).answer, /yes/);
});

await t.test(
  "a load above the link has no lag, and the least bandwidth is the least",
  async (t) => {
    const random = forkRandom(99, "loads");
    const seen = new Set<boolean>();
    for (let round = 0; round < 4; round += 1) {
      const shares = Array.from({ length: 61 }, () => (random.below(100) * (1 + round)) / 120);
      const dir = t.testdir(hourOf((minute) => shares[minute] ?? 0));
      const objective = `--objective rpo<${2 + random.below(20)}m`;
      const at = async (bytes: number) =>
        (await ask(dir, `${FLAGS} ${bytes}B/s ${objective}`)).recovery;
      const { lag, leastBandwidth } = (await at(1.25e6)) ?? {};
      const isAbove = shares.slice(1).reduce((sum, share) => sum + share) > 60;
      seen.add(isAbove);
      t.equal(lag?.worstMs === null, isAbove);
      t.equal((await at(leastBandwidth ?? 0))?.decision?.answer, "yes");
      const below = await at(Math.round(0.98 * (leastBandwidth ?? 0)));
      const isMissed = (below?.lag?.worstMs ?? Infinity) >= (below?.boundMs ?? 0);
      t.match(below?.decision, { answer: "undecided", doubt: isMissed ? "rewrites" : /burst|gap/ });
    }
    t.equal(seen.size, 2);
  },
);

await t.test("coarse samples and an assumed size give no yes", async (t) => {
  const dir = t.testdir(hourOf(() => 0.5));
  t.has(await ask(dir, `${FLAGS} 10Mbit --objective rpo<5s`), {
    status: 2,
    recovery: { decision: { doubt: "burst" } },
  });
  const rate = "--rtt 30ms --rate 100 --bandwidth 10Mbit --objective rpo<5s";
  t.has(await ask(dir, rate), { status: 2, recovery: { decision: { doubt: "size" } } });
  t.has(await ask(dir, `${rate} --value-bytes 8KiB`), {
    status: 0,
    answer: "30 ms round trip: yes",
  });
});

await t.test("small commits cross the link as whole blocks", async (t) => {
  const flags = "--rtt 30ms --bandwidth 30kB/s --rate 100 --value-bytes 100 --objective rpo<1s";
  const { recovery } = await ask(t.testdir({}), flags);
  t.equal(recovery?.decision?.answer, "no");
  // Seven batches each send a block again, in what the log leaves of the link.
  const queueMs = (7 * 4_096) / (28.7 - 10);
  const lagMs = recovery?.lag?.worstMs ?? 0;
  t.ok(lagMs > queueMs && lagMs < 1.2 * queueMs, `${lagMs} ms`);
});

await t.test("a burst that is spread over several samples counts whole", async (t) => {
  for (const [shares, seconds] of [
    [[0.4, 0.4], 48],
    [[0.9, 1.2, 0.9], 180],
  ] as const) {
    const dir = t.testdir(hourOf((minute) => shares[minute - 10] ?? 0));
    const within = (bound: number) => ask(dir, `${FLAGS} 10Mbit --objective rpo<${bound}s`);
    t.has(await within(seconds - 1), { status: 2, recovery: { decision: { doubt: "burst" } } });
    t.has(await within(seconds + 1), { status: 0 });
    const { out } = await commandHere(dir, "limits", "--from", ".faultline/limits/latest");
    t.match(out, /upper\s+bound\s+is\s+\d/);
  }
});

await t.test("a yes holds whenever the link's outages and worst stretch come", async (t) => {
  const dir = t.testdir({
    ...hourOf((minute) => (minute <= 30 ? 0.8 : 0.01)),
    outage: pingFile(3_000, (at) => (at >= 1_000 && at < 1_200 ? null : 30)),
    flapping: pingFile(3_000, (at) => (at % 200 >= 100 && at % 200 < 160 ? null : 30)),
    rerouted: pingFile(3_000, (at) => (at >= 1_000 && at < 2_200 ? 200 : 30)),
  });
  const recoveryOf = async (flags: string) =>
    (await ask(dir, `--objective rpo<15m --ping ${flags}`)).recovery;
  const open = { decision: { answer: "undecided", doubt: "link" } };
  const atPeak = await recoveryOf("outage --load load --bandwidth 10Mbit");
  t.has(atPeak, open, "200 s of outage take 1,000 s with a fifth of the link to spare");
  const flapping = await recoveryOf("flapping --rate 75Mbit --bandwidth 100Mbit");
  t.has(flapping, { decision: { answer: "no" }, lag: { worstMs: null } }, "70 Mbit/s remain");
  t.has(await recoveryOf("rerouted --rate 400Mbit"), open, "the window allows 150 Mbit/s");
  for (const flags of [
    `outage --load load --bandwidth ${atPeak?.leastBandwidth}B/s`,
    "rerouted --rate 100Mbit",
  ])
    t.has(await recoveryOf(flags), { decision: { answer: "yes" } }, flags);
});

await t.test("a mirror must carry the busiest sample, and a resync gets the rest", async (t) => {
  const reports = Array.from({ length: 3_600 }, (_, at) =>
    iostatReport(at, LINK_KIB * (at >= 600 && at < 900 ? 3 : 0.5)),
  );
  const dir = t.testdir({ load: reports.join("") });
  t.equal((await ask(dir, `${FLAGS} 29Mbit`)).answer, "30 ms round trip: no");
  const { answer, curve, point } = await ask(dir, `${FLAGS} 40Mbit --data-size 1TB`);
  t.equal(answer, "30 ms round trip: yes for bandwidth");
  t.same([curve?.cost, point?.writeMs.p50], [undefined, null], "bytes give no latency");
  t.equal(
    ((curve?.resync?.bytesPerSecond ?? 0) / 1_024 / LINK_KIB).toFixed(1),
    (4 - 42.5 / 60).toFixed(1),
  );
});

await t.test("the link alone is sized for a copy that applies writes in order", async (t) => {
  const dir = t.testdir(BURST);
  const { recovery } = await ask(dir, `${FLAGS} 10Mbit --objective rpo<15m`);
  t.equal(recovery?.linkAlone?.needed, 7.51e6 / 8, "15 minutes of the link within 5 + 15");
  t.equal(recovery?.linkAlone?.withBursts, 8.34e6 / 8, "as bursts, they can come within 3");
  const steady = await ask(dir, "--rtt 1.8ms --bandwidth 1Gbps --rate 250MB/s --objective rpo<15m");
  t.has(steady.recovery, { leastBandwidth: null, linkAlone: { needed: 2.1e9 / 8 } });
  const far = await ask(dir, "--rtt 80ms --rate 1MB/s --objective rpo<50ms");
  t.equal(far.recovery?.linkAlone, null);
});

await t.test("a yes holds on slow disks, unless their flush time is given", async (t) => {
  const line = "limits --bed sim --json --rtt 20ms --objective rpo<15m".split(" ");
  const decisionOf = async (...flags: string[]) =>
    (JSON.parse((await commandHere(t.testdir({}), ...line, ...flags)).out) as Findings).recovery
      ?.decision;
  const decisionWith = (...flags: string[]) => decisionOf("--rate=80MB/s", ...flags);
  const open = await decisionWith();
  t.has(open, { answer: "undecided", doubt: "flush" });
  const withinMs = open?.yesWithinFlushMs ?? 0;
  t.has(await decisionWith(`--flush=${withinMs}ms`), { answer: "yes" }, "the condition holds");
  t.notMatch(await decisionWith(`--flush=${withinMs + 1}ms`), { answer: "yes" });
  const missed = await decisionOf("--rate=102MB/s");
  t.same([missed?.answer, missed?.doubt, missed?.condition], ["undecided", "flush", undefined]);
  t.has(await decisionWith("--flush=1ms"), { answer: "yes" });
});

await t.test("the remedy of a no would change the answer", async (t) => {
  for (const [flags, remedy] of [
    ["--rtt 2ms --bandwidth 100Mbit --rate 20MB/s", /^Get a faster link,/],
    ["--rtt 30ms --bandwidth 10Gbit --rate 100MB/s", /^Move the sites closer/],
    ["--rtt 30ms --bandwidth 100Mbit --rate 100MB/s", /^Get a faster link to a closer site/],
    ["--rtt 30ms --bandwidth 1Gbit --loss 1% --rate 20MB/s", /^Get a link with less loss/],
    ["--rtt 30ms --bandwidth 100Mbit --loss 1% --rate 20MB/s", /^Get a faster link with less loss/],
    ["--rtt 2ms --bandwidth 1Gbit --rate 250MB/s", /^Write less, or use another product/],
  ] as const) {
    const { recovery } = await ask(t.testdir({}), `${flags} --objective rpo<15m`);
    t.match(recovery?.decision, { answer: "no", remedy }, flags);
  }
});

await t.test("a question that the load cannot answer is refused", async (t) => {
  const dir = t.testdir(BURST);
  for (const [flags, err] of [
    ["--load=load --objective=writep99<9ms", /bytes, not commits/],
    ["--load=load --value-bytes=8KiB", /leave out --value-bytes/],
    ["--load=load --level=3", /use --level 2/],
    ["--objective=rpo<1m", /needs a load/],
    ["--request=5commits --objective=throughput>500IOPS", /ambiguous.*100\/s.*500\/s/s],
  ] as const)
    t.match(
      await commandHere(dir, "limits", "--rtt=5ms", ...flags.split(" ")),
      { status: 4, err },
      flags,
    );
});

/** A plain yes of `faultline limits` holds after a failover too, and its page supports the answer. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { fullSizeTest } from "../../../../support/size.ts";
import { ask, askAgain, askAsGiven } from "./support.ts";

const LATEST = ".faultline/limits/latest";
const MOVES = "yes if the application fails over with its database";

const textOfPage = (dir: string): string =>
  readFileSync(join(dir, LATEST, "report.html"), "utf8")
    .replaceAll(/<[^>]*>/g, " ")
    .replaceAll(/\s+/g, " ");

await t.test("a yes for one placement is a condition, with the limit of a plain yes", async (t) => {
  const dir = t.testdir({});
  // Five statements and flushes take 10 ms, with 5 round trips before a failover and 10 after one.
  const flags = "--rtt 6ms --samples 40 --request 5writes --objective requestp50<60ms";
  const { answer, status, curve, reasons } = await ask(dir, flags);
  t.same([status, answer], [2, `6 ms round trip: ${MOVES}`]);
  t.has(curve, {
    decision: { answer: "undecided", doubt: "placement", holdsUpToRttMs: null },
    answers: { latency: "undecided" },
    afterFailover: { answer: "no", limitRttMs: 5 },
    limitBeforeFailoverRttMs: 10,
    cost: { budgetMs: null },
  });
  t.match(reasons[0], /70 ms after a failover.* plain yes holds up to about 5 ms round trip/);
  t.has(await askAgain(dir, "--objective=requestp50<80ms"), {
    status: 0,
    answer: "6 ms round trip: yes",
    curve: { decision: { holdsUpToRttMs: 7 }, cost: { budgetMs: 20 } },
  });
  t.has(
    await askAgain(dir, "--objective=requestp50<60ms", "--objective=writep50<8.5ms"),
    { answer: `6 ms round trip: ${MOVES}` },
    "beside a closer objective that a failover does not change",
  );
  t.has(await askAgain(dir, "--objective=requestp50<30ms"), { answer: "6 ms round trip: no" });

  const sweep = JSON.parse(readFileSync(join(dir, LATEST, "sweep.json"), "utf8")) as {
    basis: object;
  };
  const basis = { ...sweep.basis, isFailoverJudged: undefined };
  writeFileSync(join(dir, LATEST, "sweep.json"), JSON.stringify({ ...sweep, schema: 1, basis }));
  t.has(
    await askAgain(dir, "--objective=requestp50<60ms"),
    { status: 0, answer: "6 ms round trip: yes" },
    "a sweep of an earlier release keeps its answer",
  );
  t.match(textOfPage(dir), "The answer is for the application beside its database");
});

await t.test("loss withholds a yes only where a statement's timeout could miss it", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 2ms --points 2 --samples 100 --failure-timeout 1s --request 4reads+1write";
  const { answer } = await ask(dir, `${flags} --loss 1% --objective requestp90<100ms`);
  t.equal(answer, `2 ms round trip: ${MOVES}`, "one request in ten loses a statement's packet");
  t.equal((await askAgain(dir, "--objective=requestp90<1s")).answer, "2 ms round trip: yes");
});

await fullSizeTest("under load, the limit after a failover gets a plain yes", {}, async (t) => {
  const dir = t.testdir({});
  const flags = "--request 5writes --rate 50 --flush 3ms --objective requestp99<100ms";
  const { answer, curve } = await ask(dir, `--distance 390km ${flags}`);
  t.equal(answer, `390 km: ${MOVES}`);
  const limitMs = curve?.afterFailover?.limitRttMs ?? NaN;
  t.ok(limitMs > 3.5 && limitMs < 5, `${limitMs} ms`);
  const again = await ask(dir, `--rtt ${(0.98 * limitMs).toFixed(2)}ms --points 2 ${flags}`);
  t.equal(again.curve?.decision?.answer, "yes");
});

await t.test("a range gives the limit after a failover, and a row for it", async (t) => {
  const dir = t.testdir({});
  const flags = "--distance 0..900km --samples 40 --request 5writes --objective requestp50<60ms";
  const { answer, curve } = await ask(dir, flags);
  t.match(answer, /, Level 2 reaches 340 km after a failover\.$/);
  t.equal(curve?.planRttMs, 5);
  t.match(textOfPage(dir), /VM restarts, at 340 km .* blocks, under the test/);
  t.match(textOfPage(dir), /340 km 2 60 ms \* \+0.02 ms yes on the assumed route 680 km .* yes if/);
});

await t.test("with unknown disks, each limit has a table in which it is met", async (t) => {
  const dir = t.testdir({});
  const { answer } = await askAsGiven(
    dir,
    "--distance 0..600mi --samples 40",
    "--objective=writep50<15ms",
  );
  t.match(answer, /reaches 169 miles .* reaches 549 miles/);
  const text = textOfPage(dir);
  t.match(text, /Typical write \(simulated, 10 ms flush\).* VM restarts, at 169 miles/);
  t.match(
    text,
    /Level 2, 10 ms flush .* 169 4.0 4.0 14.99 .* Level 2, 1 ms flush .* 549 13.0 13.0 14.98 /,
  );
});

await t.test("a yes for a downtime at Level 2 needs the VM's boot time", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 2ms --samples 40 --objective downtime<30s";
  const { status, answer } = await ask(dir, flags);
  t.same([status, answer], [2, "2 ms round trip: yes if your VM boots within 29.6 s"]);
  t.has(await askAgain(dir, "--objective=downtime<100ms"), { answer: "2 ms round trip: no" });
  for (const [more, expected] of [
    ["--boot-ms 29.6s", "yes"],
    ["--boot-ms 30s", "no"],
    ["--level 3", "yes"],
  ] as const)
    t.has(await ask(dir, `${flags} ${more}`), { answer: `2 ms round trip: ${expected}` }, more);
});

await t.test("a yes names the route only if it is assumed, and could turn it", async (t) => {
  const dir = t.testdir({});
  // A write takes 2 ms and a round trip of 2.94 ms.
  const flags = "--distance 200km --points 2 --samples 40 --objective writep50<7.5ms";
  t.has(await ask(dir, flags), { status: 0, answer: "200 km: yes on the assumed route" });
  t.has(await askAgain(dir, "--objective=writep50<8ms"), { answer: "200 km: yes" });
  t.has(await ask(dir, `${flags} --route-factor 1.5`), { answer: "200 km: yes" });
});

await t.test("a reach that is only the farthest point tried is a lower bound", async (t) => {
  const dir = t.testdir({});
  const { reasons } = await ask(dir, "--distance 100km --samples 40 --objective throughput@1>1/s");
  t.match(reasons[0], /holds up to at least 608 km/);
  t.match((await askAgain(dir, "--objective=writep50<15ms")).reasons[0], /up to about 884 km/);
});

await t.test("so does a yes whose closest objective has room, or a recovery site's", async (t) => {
  const dir = t.testdir({});
  const pair = "--distance 150km --samples 30 --boot-ms 1000 --request 2reads,2writes";
  const objectives = "--objective requestp50<25ms --objective downtime<1450ms";
  t.has(await ask(dir, `${pair} ${objectives}`), { answer: "150 km: yes on the assumed route" });
  const copy = "--bed sim --rate 100MB/s --bandwidth 10Gbit --objective rpo<5m --distance";
  t.has(await askAsGiven(dir, `${copy} 100km`), { answer: "100 km: yes on the assumed route" });
  t.has(await askAsGiven(dir, `${copy} 20km`), { answer: "20 km: yes" });
});

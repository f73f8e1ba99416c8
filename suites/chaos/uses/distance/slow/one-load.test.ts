/** Checks that the figures of one answer of `faultline limits` belong to one load. */

import t from "tap";
import { decide } from "../../../../../chaos/uses/distance/decision/decision.ts";
import { parseRequest } from "../../../../../chaos/uses/distance/load/request-shape.ts";
import { readByteRate } from "../../../../../chaos/uses/distance/question/flags.ts";
import { askedLoadOf } from "../../../../../chaos/uses/distance/question/load-flags.ts";
import { parseObjective } from "../../../../../chaos/uses/distance/question/objectives.ts";
import { withLink } from "../../../../../chaos/uses/distance/question/ping/link.ts";
import { objectivesOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import { MEASURED, point } from "../../../../reports/slow/limits/support.ts";
import { sized } from "../../../../support/size.ts";
import { ask } from "./support.ts";

const QUICK = "--points 2 --samples 100";
const ROUNDS = sized({ small: 3, full: 8 });

await t.test("throughput times request time is at most the clients", async (t) => {
  const random = forkRandom(99, "throughputs");
  for (let round = 0; round < ROUNDS; round += 1) {
    const level = 2 + (round % 2);
    const rtt = 1 + random.below(20);
    const reads = random.below(6);
    const commits = 1 + random.below(2);
    const ownMs = random.below(40);
    const clients = 2 + random.below(40);
    const flags = `${QUICK} --level ${level} --rtt ${rtt}ms --request ${reads}selects+${commits}commits+${ownMs}ms --objective throughput@${clients}>1tps`;
    const { cost, throughput, concurrency } = (await ask(t.testdir({}), flags)).curve ?? {};
    const aloneMs = ownMs + reads * (level === 3 ? 1 + rtt : 1) + commits * (2 + rtt);
    const perMs = (throughput?.value ?? Number.NaN) / 1_000;
    t.ok(perMs * aloneMs <= clients && perMs * aloneMs > clients / 2.1, `${flags}: ${perMs}`);
    t.equal((perMs * (cost?.totalMs?.value ?? 0)).toFixed(1), clients.toFixed(1));
    t.ok((concurrency?.hotRowPerSecond ?? Infinity) < 1_000 / (2 + rtt));
  }
});

await t.test("a hot row is no faster than a commit under that load", async (t) => {
  const random = forkRandom(99, "rows");
  for (let round = 0; round < ROUNDS; round += 1) {
    const rate = 20 + random.below(200);
    const flags = `${QUICK} --rtt ${10 + random.below(40)}ms --rate ${rate} --value-bytes ${1 + random.below(8)}kB --bandwidth 50Mbit --objective writeavg<1s`;
    const { curve, needs } = await ask(t.testdir({}), flags);
    const ceiling = curve?.concurrency?.hotRowPerSecond ?? Number.NaN;
    t.ok(Math.round(ceiling * (curve?.cost?.totalMs?.value ?? Number.NaN)) <= 1_000, flags);
    t.equal(curve?.concurrency?.spread?.rows, Math.ceil(rate / ceiling));
    t.equal(curve?.answers?.bandwidth, "yes", "for a stated write size");
    t.match(needs, /a commit takes one flush\.$/);
  }
});

await t.test("a stated time is that of the request whose throughput is asked", async (t) => {
  const { curve, needs } = await ask(
    t.testdir({}),
    `${QUICK} --rtt 50ms --request 5updates+commit --base-latency 12ms --objective throughput@64>400tps`,
  );
  t.has(curve?.cost, { baseSource: "stated", baseMs: { value: 12 }, clients: 64 });
  t.match(needs, /400 commits\/s spread over at least 4\d rows/);
});

await t.test("a latency that is asked beside a throughput is that of its clients", async (t) => {
  for (const load of [
    "--objective writeavg<70ms",
    "--request select+commit --objective requestavg<70ms",
  ]) {
    const { curve } = await ask(
      t.testdir({}),
      `${QUICK} --rtt 50ms --objective throughput@64>400tps ${load}`,
    );
    t.same(curve?.answers, { latency: "no", throughput: "yes" }, load);
    t.equal(
      Math.round(((curve?.cost?.totalMs?.value ?? 0) * (curve?.throughput?.value ?? 0)) / 1_000),
      64,
    );
  }
});

await t.test("an assumed write size gets no yes for bandwidth", async (t) => {
  const flags = `${QUICK} --rtt 5ms --rate 50 --bandwidth 10Mbit --objective writep50<1s`;
  t.same((await ask(t.testdir({}), flags)).curve?.answers, { latency: "yes" });
});

await t.test("a load above the link has no latency, and no lag on the DR curve", async (t) => {
  const { dr, curve, reasons } = await ask(
    t.testdir({}),
    `${QUICK} --with-dr --rtt 30ms --bandwidth 10Mbit --rate 300 --value-bytes 8KiB --objective writep50<100ms`,
  );
  t.has(curve, { decision: { answer: "no" }, cost: { isSaturated: true } });
  t.notMatch(reasons.join(), /adds/);
  t.hasStrict(dr, [
    { dr: { lagP95Ms: null, rpoMs: null }, lostWrites: null, lag: { worstMs: null } },
  ]);
});

await t.test("a write of 1 MiB takes its time on the link", async (t) => {
  const { curve } = await ask(
    t.testdir({}),
    `${QUICK} --rtt 5ms --bandwidth 1Gbit --value-bytes 1MiB --objective writep50<1s`,
  );
  t.equal(Math.round(curve?.cost?.totalMs?.value ?? 0), Math.round(7 + 2 ** 20 / 119_550));
});

await t.test("round trips that alone miss the objective are a no without samples", async (t) => {
  const write = { nearRttMs: 40, farRttMs: 80, nearMs: [125], farMs: [245] };
  const cut = point(31, {
    writesMs: [],
    counts: { write },
    isOutOfTime: true,
    isUnchecked: true,
    incomplete: "out of time",
  });
  const answers = ["write p50 < 50ms", "write p50 < 100ms"].map(
    (text) => decide(cut, objectivesOf([text]), MEASURED).answer,
  );
  t.same(answers, ["no", "undecided"]);
});

await t.test("loads are read as people write them, or refused with both readings", async (t) => {
  const batch = { writes: 100, reads: 100_000, rows: 100_000 };
  for (const text of ["100,000 inserts, 100 transactions", "0.1M inserts in 100 transactions"])
    t.has(parseRequest(text).batch, batch, text);
  t.equal(parseRequest("1.5 million inserts").batch?.writes, 1.5e6);
  t.same(parseRequest("insert; BEGIN; update; COMMIT;").request?.operations, [
    "write",
    "read",
    "read",
    "write",
  ]);
  t.throws(
    () => parseRequest("100 commits, 100,000 inserts"),
    /"100000 writes, 100 commits".*"100100 commits"/,
  );
  for (const text of ["1.000 inserts", "1.5 inserts", "begin, 2 updates"])
    t.throws(() => parseRequest(text), text);
  for (const rate of ["5k/s", "5000 IOPS", "5000 rps", "300000/min"])
    t.equal(parseObjective(`throughput > ${rate}`)?.bound, 5_000, rate);
  t.same(["45MB/s", "86.4GB/day", "3.6 GB per hour", "50/s", "5mb/s"].map(readByteRate), [
    45e6,
    1e6,
    1e6,
    null,
    null,
  ]);
  t.has(askedLoadOf({ rate: "100MB/s", valueBytes: "1kB" }, [], {}), { rate: 100_000 });
});

await t.test("mtr's CSV is read after a spreadsheet has saved it", async (t) => {
  const dir = t.testdir({
    csv: 'AVG,MTR_VERSION,HOP,LOSS%,SNT,WRST,BEST\n0.3,MTR.0.95,1,0.00,"3,000",1.2,0.2\n11.45,MTR.0.95,2,0.20,"3,000","1,240.50",10.92\n',
  });
  t.match(withLink({ ping: "csv" }, dir).understood, /3000 pings, 6 lost.*longest 1240.5 ms/);
});

/** Compares the answers of `faultline limits` for an ordinary database with arithmetic. */
import t from "tap";
import { parseRequest } from "../../../../../chaos/uses/distance/load/request-shape.ts";
import { ask } from "./support.ts";

const isNear = (value: number | null | undefined, expected: number): boolean =>
  Math.abs((value ?? 0) / expected - 1) <= 0.05;

await t.test("a commit waits for the flush in progress, and a read for none", async (t) => {
  const dir = t.testdir({});
  const flags =
    "--rtt 60ms --rate 30 --points 2 --samples 200 --objective requestp90<80ms --request";
  const { curve } = await ask(dir, flags, "1 write, 3 reads");
  t.has(curve?.decision, { answer: "no", cause: "waits for the log" });
  t.ok(isNear(curve?.cost?.totalMs?.value, 4 + 1.9 * 61));
  t.ok(isNear(curve?.concurrency?.inFlight, (30 * (4 + 1.45 * 61)) / 1_000));
  // Another commit arrives during 84 % of the row's flushes, and takes the next one.
  t.ok(isNear(curve?.concurrency?.hotRowPerSecond, 1_000 / (1.84 * 61)));
  const named = await ask(dir, `--guest kv ${flags}`, "1 write");
  t.ok(isNear(named.curve?.cost?.totalMs?.value, 62), "a named guest is measured as it is");
});

await t.test("statements before a commit belong to its transaction", async (t) => {
  t.same(parseRequest("2 updates, 1 select, commit, 1 insert").request, {
    operations: ["read", "read", "read", "write", "write"],
    ownMs: 0,
    rowsPerCommit: 1.5,
  });
  t.same(parseRequest("100,000 inserts, 1k commits").batch, {
    writes: 1_000,
    reads: 100_000,
    rows: 100_000,
    ownMs: 0,
  });
});

await t.test("an overwrite costs a round trip in a guest that skips unchanged rows", async (t) => {
  const { curve } = await ask(
    t.testdir({}),
    "--guest sqlite --rtt 10ms --points 2 --samples 20 --request 2writes --objective requestp50<20ms",
  );
  t.has(curve, { decision: { answer: "no" }, cost: { totalMs: { value: 24 } } });
});

await t.test("a batch takes the sum of its commits", async (t) => {
  const { curve } = await ask(
    t.testdir({}),
    "--rtt 0.5ms --points 2 --samples 40 --request 100000commits --base-latency 9s --objective requestavg<1m",
  );
  t.has(curve, {
    decision: { doubt: "placement" },
    cost: { totalMs: { value: 59_000 } },
    afterFailover: { estimate: { value: 109_000 } },
  });
});

await t.test("a long stated time is no faulty disk", async (t) => {
  const question = "--distance 150mi --points 2 --samples 20 --objective writep50<2s";
  for (const level of [2, 3])
    for (const time of ["76ms", "95ms", "150ms", "1.9s"]) {
      const flags = `${question} --level ${level} --base-latency ${time}`;
      const { curve, reasons } = await ask(t.testdir({}), flags);
      t.match(curve, { level, decision: { answer: "yes" } }, flags, { reasons });
    }
  const { curve } = await ask(t.testdir({}), `${question} --level 3 --flush 80ms`);
  t.equal(curve?.decision?.answer, "yes", "nor do stated disks of that speed prevent the rejoin");
});

await t.test("many clients take turns in two flushes", async (t) => {
  const { curve } = await ask(
    t.testdir({}),
    "--rtt 10ms --samples 20 --objective throughput@300>1MB/s",
  );
  t.equal(curve?.decision?.answer, "yes");
  t.ok(isNear(curve?.throughput?.value, (300 * 100) / 22 / 1_000), `${curve?.throughput?.value}`);
});

await t.test("large commits share a flush too, and take their time on the link", async (t) => {
  const flags = "--rtt 20ms --flush 8ms --bandwidth 1Gbit --value-bytes 32KiB --samples 20";
  const { curve } = await ask(t.testdir({}), `${flags} --objective throughput@200>1MB/s`);
  // One client's flush alternates with that of all others.
  const bytes = 200 * 32_768;
  const cycleMs = 2 * 28 + bytes / 119_500;
  t.ok(isNear(curve?.throughput?.value, bytes / cycleMs / 1_000), `${curve?.throughput?.value}`);
});

await t.test("packet loss saturates the log at TCP's steady rate", async (t) => {
  const flags = "--rtt 50ms --loss 0.1% --failure-timeout 3s --value-bytes 8KiB --rate 400";
  const { point } = await ask(t.testdir({}), `${flags} --points 2 --objective writep50<1s`);
  const steady = (1.22 * 1_448) / (0.05 * Math.sqrt(0.001));
  t.ok(isNear(point?.reachedPerSecond, steady / 8_192), `${point?.reachedPerSecond}`);
});

const LOCKED = `let last = Promise.resolve();
export default {
  name: "locked",
  generator: () => ({ next: () => ({ f: "bump" }) }),
  invoke: (client) => (last = last.catch(() => {}).then(() => client.write("row", "1"))),
};`;

await t.test("saturation is a no with the rate that is reached, and has no budget", async (t) => {
  for (const rate of [26, 60]) {
    const dir = t.testdir({ [`${rate}.mjs`]: LOCKED });
    const { status, curve, point } = await ask(
      dir,
      `--rtt 40ms --points 2 --workload ./${rate}.mjs --rate ${rate} --objective requestp95<9s`,
    );
    t.has(
      { status, ...curve },
      { status: 0, decision: { answer: "no" }, cost: { budgetMs: null } },
    );
    t.ok(isNear(point?.reachedPerSecond, 1_000 / 42), `${point?.reachedPerSecond}`);
    t.ok((point?.requestMs?.n ?? 0) > 50, "the samples are kept");
  }
});

await t.test("a large write on a thin link costs its own bytes, and no more", async (t) => {
  const { curve } = await ask(
    t.testdir({}),
    "--rtt 1ms --points 2 --samples 400 --bandwidth 10Mbit --value-bytes 32KiB --objective writep99<50ms",
  );
  t.has(curve?.decision, { answer: "yes" });
  // 32 KiB and a partly used block take 31 ms on this link.
  t.ok(Number(curve?.decision?.estimate?.value) > 30);
});

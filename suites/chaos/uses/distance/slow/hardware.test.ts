/** Compares the answers of `faultline limits` for unknown disks and thin links with arithmetic. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { fullSizeTest } from "../../../../support/size.ts";
import { commandHere } from "../../../cli/here.ts";
import { ask, askAgain, askAsGiven } from "./support.ts";

const LATEST = ".faultline/limits/latest";

await t.test("a yes holds for a flush of 1 to 10 ms, and a no too", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 12ms --points 2 --samples 40 --request 1write+2reads --objective";
  const { answer, status, curve } = await askAsGiven(dir, flags, "request p50 < 18ms");
  // Three statements and a round trip take 15 ms.
  const moves = "if the application fails over with its database";
  t.same(
    [status, answer],
    [2, `12 ms round trip: yes if your disks flush within 2.9 ms, and ${moves}`],
  );
  t.has(curve?.decision, { answer: "undecided", doubt: "flush", estimate: { low: 16, high: 25 } });
  t.has(curve?.afterFailover, { roundTrips: { value: 4 }, estimate: { low: 52, high: 61 } });
  t.match(readFileSync(join(dir, LATEST, "report.html"), "utf8"), /fio --rw=write/);
  const again = async (...more: string[]): Promise<string> => {
    const { out } = await commandHere(dir, "limits", "--from", LATEST, "--objective", ...more);
    t.ok(out.split("\n").every(({ length }) => length <= 80));
    return out.replaceAll("\n", " ");
  };
  t.match(await again("request p50 < 12ms"), /^12 ms round trip: no (?!.*fio)/);
  t.match(await again("request p50 < 15ms"), /: no Request.* Cause: the round trips after a fail/);
  t.match(
    await again("request p50 < 26ms"),
    /^12 ms round trip: yes if the application.* 52 to 61 ms after a failover.* 16 to 25 ms .* trips: 4/,
  );
  t.notMatch(readFileSync(join(dir, LATEST, "report.html"), "utf8"), /fio|Mbit|MariaDB/);
  t.match(await again("request p50 < 62ms"), /: yes Request.*52 to 61 ms.* with 1 ms to spare/);
  t.match(await again("request p50 < 18ms", "--base-latency=4ms"), /trip: yes if the application/);
});

await t.test("a no that faster disks would turn is a condition", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 0.45ms --samples 40 --objective writep50<2ms";
  // The statement and its round trip leave 0.55 ms.
  const { answer, status } = await askAsGiven(dir, flags);
  t.same([status, answer], [2, "0.45 ms round trip: yes if your disks flush within 0.5 ms"]);
});

await t.test("a no that faster software would turn is a condition", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 2ms --samples 40 --objective writep50<2.7ms";
  const unless = "2 ms round trip: no, unless";
  t.has(await askAsGiven(dir, flags), {
    status: 2,
    answer: `${unless} a write takes under 0.7 ms without distance`,
  });
  t.match(
    await askAgain(dir, "--objective=writep95<2.7ms"),
    { status: 2, answer: /: undecided$/ },
    "with too few samples, no time gives a yes",
  );
  t.has(await askAgain(dir, "--objective=writep50<2ms"), { answer: "2 ms round trip: no" });
  for (const [more, answer] of [
    ["--base-latency=0.6ms", "2 ms round trip: yes"],
    ["--base-latency=0.8ms", "2 ms round trip: no"],
  ] as const)
    t.has(await askAgain(dir, "--objective=writep50<2.7ms", more), { status: 0, answer }, more);
  t.has(await ask(dir, `${flags} --flush 0.3ms`), {
    status: 2,
    answer: `${unless} your software takes under 0.4 ms an operation`,
  });
  for (const [objective, answer] of [
    ["throughput@1>400/s", /no, unless your software takes under 0.(2|199) ms/],
    ["throughput@1>450/s", /no$/],
    ["writep50<2.2ms", /no$/],
  ] as const)
    t.match(await askAgain(dir, "--objective", objective), { answer }, objective);
});

await t.test("a test of the disk gives no yes that the software could undo", async (t) => {
  const fio = "sync percentiles (usec):\n | 50.00th=[ 300], 99.00th=[ 300]\n";
  const dir = t.testdir({ "fio.txt": fio });
  const flags = "--rtt 5ms --points 2 --samples 40 --request 2reads+2writes --flush fio.txt";
  // Four statements, two flushes and two round trips take 14.6 ms.
  const { answer, status, reasons } = await ask(dir, `${flags} --objective requestp50<24.1ms`);
  const moves = "if the application fails over with its database";
  t.same(
    [status, answer],
    [2, `5 ms round trip: yes if your software adds under 4.7 ms to a commit, and ${moves}`],
  );
  t.match(reasons[0], /--base-latency, or your application/);
  for (const [more, expected] of [
    ["--objective=requestp50<33ms", `yes ${moves}`],
    ["--objective=requestp50<53ms", "yes"],
    ["--objective=requestp50<12.6ms", "no"],
    ["--objective=requestp50<12.6ms --base-latency=2ms", `yes ${moves}`],
    ["--objective=requestp50<10.5ms", "no"],
    ["--objective=requestp50<24ms --base-latency=22ms", "no"],
    ["--objective=requestp50<24ms --base-latency=13ms", `yes ${moves}`],
  ] as const) {
    t.equal((await askAgain(dir, ...more.split(" "))).answer, `5 ms round trip: ${expected}`, more);
  }
  t.match(
    await ask(dir, "--rtt 2,5ms --samples 40 --flush fio.txt --objective writep50<5.05ms"),
    { status: 2, answer: /at its nearest point, yes if your software adds under 1.7 ms/ },
    "a range",
  );
});

await fullSizeTest("under load, the condition gets a yes when it is typed in", {}, async (t) => {
  const flags = "--rtt 5ms --rate 100 --points 2 --samples 200 --objective writep90<20ms";
  const { curve } = await askAsGiven(t.testdir({}), flags);
  const withinMs = curve?.decision?.yesWithinFlushMs ?? 0;
  t.ok(withinMs > 3 && withinMs < 7, `${withinMs} ms`);
  const typed = await ask(t.testdir({}), `${flags} --flush ${withinMs}ms`);
  t.equal(typed.curve?.decision?.answer, "yes");
});

await t.test("commits queue behind a flush as long as the stated time", async (t) => {
  const flags = "--rtt 5ms --rate 60 --points 2 --samples 400 --objective writeavg<1s";
  const { curve } = await ask(t.testdir({}), `${flags} --base-latency 21ms`);
  // Behind a flush of 1 ms, the distance would add 6.1 ms on average.
  t.ok((curve?.cost?.addedMs ?? 0) > 7, `${curve?.cost?.addedMs} ms`);
});

await t.test("a thin link is not blamed on the distance", async (t) => {
  const dir = t.testdir({});
  const flags = "--points 2 --samples 100 --rate 100 --value-bytes 29kB --objective writep90<9ms";
  const thin = await ask(dir, `${flags} --rtt 0.5ms --bandwidth 60Mbit`);
  t.has(thin.curve?.decision, { answer: "no", cause: "the link's bandwidth" });
  t.ok((thin.curve?.cost?.addedMs ?? Infinity) < 3, `${thin.curve?.cost?.addedMs} ms`);
  const long = await ask(dir, `${flags} --rtt 10ms --bandwidth 1Gbit`);
  t.has(long.curve?.decision, { answer: "no", cause: "the round trips" });
});

await t.test("the distance adds what the same clients gain without it", async (t) => {
  const flags = "--rtt 1.5ms --points 2 --samples 20 --value-bytes 16KiB --bandwidth 1Gbit";
  const { curve } = await ask(t.testdir({}), `${flags} --objective throughput@80>4000/s`);
  t.equal(Math.round(curve?.cost?.addedMs ?? 0), 3, "each request waits for two flushes");
});

/** Runs `faultline limits` in the simulator, where each part of a latency is known beforehand. */
import t from "tap";
import { commandHere } from "../../../cli/here.ts";
import { ask, askAgain, pingFile } from "./support.ts";

await t.test("single distances agree with the limit of a range", async (t) => {
  const dir = t.testdir({});
  const { curve } = await ask(dir, "--distance 0..600mi");
  // The hardware takes 2 ms of the 15.
  t.has(curve?.limit, { rttMs: 13, low: 13, high: 13 });
  t.equal(curve?.points.at(-1)?.answer, "no");
  t.equal((await ask(dir, "--rtt 12.9ms")).answer, "12.9 ms round trip: yes");
  t.match((await ask(dir, "--rtt 13.1ms")).answer, "no, unless your software takes under 0.9 ms");
  t.equal((await askAgain(dir, "--base-latency=2ms")).answer, "13.1 ms round trip: no");
});

await t.test("the simulator adds no delay that is not listed and settable", async (t) => {
  const dir = t.testdir({});
  const { curve } = await ask(dir, "--rtt 0.2ms --flush 30us --objective", "write p99 < 2ms");
  t.has(curve?.cost, { baseMs: { value: 1.03 }, totalMs: { value: 1.23 }, budgetMs: 1.8 });
  const stating = async (time: string) =>
    (
      await commandHere(dir, "limits", "--from", ".faultline/limits/latest", "--base-latency", time)
    ).out.replaceAll("\n", " ");
  t.match(await stating("1.7ms"), /^0.2 ms round trip: yes .*without distance, stated +1.7 ms/);
  t.match(await stating("1.9ms"), /^0.2 ms round trip: no (?!.*also missed)/);
  t.match(await stating("3ms"), /^0.2 ms round trip: no .*also missed without distance/);
});

await t.test("a short resync on a fast link gives the link's rate", async (t) => {
  const flags = "--rtt 10ms --bandwidth 1Gbit --flush 8ms --data-size 2TB --objective";
  const { answer, curve } = await ask(t.testdir({}), flags, "resync < 8h");
  t.equal(answer, "10 ms round trip: yes");
  const hours = (curve?.resync?.firstCopyMs ?? 0) / 3_600_000;
  t.ok(hours > 4.6 && hours < 4.9, `${hours}`);
});

await t.test("an answer with every part fits one screen", async (t) => {
  const dir = t.testdir({ "ping.txt": pingFile(100, (index) => 4 + (index % 3)) });
  const flags =
    "--bed sim --level 2,3 --ping ping.txt --bandwidth 10Mbit --rate 20 --data-size 1TB --samples 100 --flush 1ms";
  const { out } = await commandHere(
    dir,
    "limits",
    ...flags.split(" "),
    "--request",
    "2 writes, 1 read",
  );
  const lines = out.trimEnd().split("\n");
  t.ok(lines.length <= 24 && lines.every(({ length }) => length <= 80), "24 lines of 80", { out });
  t.match(
    out.replaceAll("\n", " "),
    /^round trip +level.*--samples \d+.*Load: 20 requests.*Bandwidth.*resync.*Site loss/,
  );
  t.notMatch(out, /DR lag|in flight|hot row/, "without the figures that no flag asks about");
});

await t.test("a time without distance that cannot apply is refused", async (t) => {
  for (const flags of [
    "4",
    "1,5ms",
    "4ms,2ms",
    "4ms --objective=downtime<1s",
    "4ms --objective=writep50<9ms --objective=readp50<9ms",
    "4ms --request=1write+40ms",
  ]) {
    const ended = await commandHere(t.testdir({}), "limits", "--base-latency", ...flags.split(" "));
    t.match(ended, { status: 4, err: /--base-latency/ }, flags);
  }
});

await t.test("a stated time gets no credit for round trips that a slow disk hides", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 5ms --flush a=12ms,b=1ms --samples 30 --objective writep50<15ms";
  const { curve, answer } = await ask(dir, flags);
  t.has(curve, { cost: { totalMs: { value: 13 } }, afterFailover: { estimate: { value: 18 } } });
  t.equal(
    answer,
    "5 ms round trip: yes if the database stays at site a",
    "at b nothing hides them",
  );
  t.has((await ask(dir, `${flags} --base-latency 13ms`)).curve?.decision, { doubt: "base" });
});

await t.test("an objective with an ambiguous number is refused", async (t) => {
  const ended = await commandHere(t.testdir({}), "limits", "--objective", "throughput > 2.500/s");
  t.match(ended, { status: 4, err: /2500 or 2.5/ });
});

/** Whole requests, load and workloads, in simulated time. */
import t from "tap";
import { parseRequest } from "../../../chaos/experiments/limits/flags.ts";
import type { Curve } from "../../../reports/limits/curves.ts";
import { commandHere } from "../cli/here.ts";

async function ask(dir: string, flags: string, ...more: string[]) {
  const line = `limits --bed sim --level 2 --json ${flags}`.split(" ");
  const { status, out } = await commandHere(dir, ...line, ...more);
  const { answer, curves } = JSON.parse(out) as { answer: string; curves: Curve[] };
  return { status, answer, curve: curves[0], point: curves[0]?.points[0] };
}

await t.test("a request is read in the order given", async (t) => {
  t.same(parseRequest("1 Read, 0.1s + 2 commits, and 5 ms"), {
    operations: ["read", "write", "write"],
    ownMs: 105,
  });
});

await t.test("a request fails on a lossy link although its typical time passes", async (t) => {
  const flags = "--km 365 --points 2 --loss 0.1% --failure-timeout 1s --request";
  const { status, answer, point } = await ask(t.testdir({}), flags, "12 writes, 3 reads, 40ms");
  t.same([status, answer], [0, "365 km: no"]);
  const { p50 = null, p99 = null } = point?.requestMs ?? {};
  t.ok(p50 !== null && p50 > 40 + 12 * 5.4 && p50 < 140);
  t.ok(p99 !== null && p99 > 200);
});

await t.test("a ping file sets the link, and a workload shows its round trips", async (t) => {
  const dir = t.testdir({
    "ping.txt": "64 bytes from 192.0.2.7: icmp_seq=1 ttl=57 time=11.0 ms\n",
    "twice.mjs": `export default {
      name: "twice",
      generator: () => ({ next: () => ({ f: "order" }) }),
      invoke: async (client) => void [await client.write("x", "1"), await client.write("y", "2")],
      checkers: [{ name: "any", check: () => ({ verdict: "pass", why: "" }) }],
    };`,
  });
  const flags = "--ping ping.txt --workload ./twice.mjs --samples 30 --boot-ms 2s --objective";
  const { answer, curve, point } = await ask(dir, flags, "request p50 < 40ms");
  t.equal(answer, "11 ms round trip: yes");
  t.equal(curve?.requestFit?.slope.toFixed(0), "2");
  t.ok((point?.downtimeMs ?? 0) > 2_000, "the boot is part of the downtime");
  const holds = curve?.decision?.holdsUpToRttMs ?? 0;
  t.ok(holds > 16 && holds < 20, `${holds}`);
  t.same(
    curve?.points.flatMap(({ incomplete }) => incomplete ?? []),
    [],
  );
});

await t.test("an open loop shows the queue that one client cannot", async (t) => {
  const dir = t.testdir({});
  const flags = "--rtt 4 --bandwidth 2Mbit --failure-timeout 5s --samples 200";
  const objective = ["--objective", "write p50 < 40ms"];
  t.equal((await ask(dir, `${flags} --rate 5`, ...objective)).answer, "4 ms round trip: yes");
  const loaded = await ask(dir, `${flags} --rate 2000`, ...objective);
  t.ok((loaded.point?.writeMs.p50 ?? 0) > 40);
  t.not(loaded.answer, "4 ms round trip: yes");
});

await t.test("too few samples are undecided, with exit status 2", async (t) => {
  const { status, answer } = await ask(t.testdir({}), "--rtt 1 --samples 100");
  t.same([status, answer], [2, "1 ms round trip: undecided"]);
});

/**
 * Tests `faultline limits` in the simulator with whole application requests (`--request`), a fixed
 * arrival rate (`--rate`) and a user's workload (`--workload`).
 */
import t from "tap";
import { runProgram } from "../../../../../chaos/cli/program.ts";
import { parseRequest } from "../../../../../chaos/uses/distance/load/request-shape.ts";
import { read } from "../../../../../chaos/uses/distance/question/flags.ts";
import { inShell } from "../../../cli/here.ts";
import { ask } from "./support.ts";

await t.test("a request is read in the order given", async (t) => {
  t.same(parseRequest("1 Read, 0.1s + 2 commits, and 5 ms").request, {
    operations: ["read", "write", "write"],
    ownMs: 105,
  });
});

await t.test("requests and rates are read as people write them", async (t) => {
  const shapeOf = (text: string): string => {
    const { operations = [], ownMs } = parseRequest(text).request ?? {};
    return `${operations.map((kind) => kind[0]).join("")} ${ownMs}`;
  };
  t.same(["2 writes 3 reads 40ms", "2 transactions", "2 inserts, 1 select"].map(shapeOf), [
    "wwrrr 40",
    "ww 0",
    "wwr 0",
  ]);
  const rates = ["50", "50/s", "50 rps", "0.05k", "3000/min", "3k rpm", "50 requests per second"];
  t.same(new Set(rates.map((text) => read("rate", text))), new Set([50]));
  for (const text of ["50ms", "50/parsec", "1,000"]) t.throws(() => read("rate", text), /--rate/);
});

await t.test("loss costs a request a few round trips, which can decide it", async (t) => {
  const request = "12 writes, 3 reads, 40ms";
  const flags = "--distance 365km --points 2 --failure-timeout 1s --loss";
  const rare = await ask(t.testdir({}), `${flags} 0.1% --samples 530 --request`, request);
  t.same(
    [rare.status, rare.answer],
    [2, "365 km: yes if the application fails over with its database"],
  );
  const { answer, point } = await ask(
    t.testdir({}),
    `${flags} 3% --samples 300 --request`,
    request,
  );
  t.equal(answer, "365 km: no");
  t.ok((point?.requestMs?.p50 ?? Infinity) < 200, "although its typical time passes");
});

await t.test("the answer is printed before the search for the limit", async (t) => {
  const lines: string[] = [];
  const write = (text: string) => void lines.push(text);
  const words = "limits --bed sim --level 2 --distance 100km --flush 1ms".split(" ");
  await inShell(t.testdir({}), (shell) =>
    runProgram(words, "0", { ...shell, out: write, err: write }),
  );
  // The notice of a long silence follows the wall clock, so it can come between any two lines.
  const steps = lines.filter((line) => !line.endsWith("still running\n"));
  t.match(steps.slice(0, 3), [/point 1 of 1/, /^100 km: yes\n$/, /search/]);
  t.equal(lines.join("").split("100 km: yes").length, 2, "and only once");
  const text = lines.join("").replaceAll("\n", " ");
  t.match(text, /The yes holds up to about 884 km/);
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
  t.equal(answer, "11 ms round trip: yes if the clients fail over with the guest");
  t.equal(curve?.requestFit?.slope.toFixed(0), "2");
  t.has(curve?.afterFailover, { roundTrips: { value: 4 }, estimate: { value: 48 }, answer: "no" });
  t.ok((point?.downtimeMs ?? 0) > 2_000, "the boot is part of the downtime");
  const holds = curve?.limitBeforeFailoverRttMs ?? 0;
  t.ok(Math.abs(holds - 18) < 0.1, `two writes of 2 ms leave 18 ms each: ${holds}`);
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

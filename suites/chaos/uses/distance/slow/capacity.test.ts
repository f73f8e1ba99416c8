/**
 * Runs `faultline limits` in the simulator, and compares its bandwidth, disk latency and resync
 * time with values calculated from the inputs.
 */
import { join } from "node:path";
import t from "tap";
import { planOf } from "../../../../../chaos/run/suite/options.ts";
import { decide } from "../../../../../chaos/uses/distance/decision/decision.ts";
import { runPoint } from "../../../../../chaos/uses/distance/measurement/run-point.ts";
import { settingsOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import { commandHere } from "../../../cli/here.ts";
import { ask } from "./support.ts";

/** 1,448 bytes of payload take 1,514 on the wire. */
const HEADERS = 1_514 / 1_448;
const QUICK = "--rtt 2ms --samples 100";

function isNear(value: number | null | undefined, expected: number): boolean {
  return Math.abs((value ?? 0) / expected - 1) <= 0.1;
}

await t.test("bandwidth and resync times are within 10 % of calculated values", async (t) => {
  const flags = `${QUICK} --bandwidth 20Mbit --rate 20 --value-bytes 32KiB --data-size 100GB`;
  const { point, curve } = await ask(t.testdir({}), flags, "--objective", "resync < 28h");
  // A 32 KiB value is eight 4 KiB blocks, and touches nine with its header. Of every 16 records in
  // the store's log, 2 are its checkpoint of the two keys.
  const needed = 20 * 9 * 4_096 * (16 / 14) * HEADERS;
  const rate = (2.5e6 - needed) / HEADERS;
  t.ok(isNear(point?.bandwidth?.needed, needed), `${point?.bandwidth?.needed} of ${needed}`);
  const { firstCopyMs, catchUpMs } = curve?.resync ?? {};
  t.ok(isNear(firstCopyMs, (1_000 * 100e9) / rate), `first copy ${firstCopyMs}`);
  t.ok(isNear(catchUpMs, (3.6e6 * needed) / HEADERS / rate), `catching up ${catchUpMs}`);
  t.same(curve?.answers, { bandwidth: "yes", resync: "yes" });
});

await t.test("a write waits for the slower of its own disk and the standby's", async (t) => {
  const dir = t.testdir({});
  for (const [flush, expectedMs] of [
    ["10ms", 2 + 10],
    ["a=30ms,b=10ms", 30],
    ["a=10ms,b=30ms", 2 + 30],
  ] as const) {
    const { point } = await ask(dir, `${QUICK} --flush ${flush}`);
    t.ok(isNear(point?.writeMs.p50, 1 + expectedMs), `${flush}: ${point?.writeMs.p50}`);
  }
});

await t.test("a load that fills the link gets a no, and leaves no room for a resync", async (t) => {
  const flags = "--rtt 5ms --bandwidth 20Mbit --rate 1500 --value-bytes 4KiB --data-size 1GB";
  const { answer, reasons, curve, point } = await ask(t.testdir({}), flags);
  t.equal(answer, "5 ms round trip: no");
  t.match(reasons[0], /the load needs [\d.]+ Mbit\/s, and the link has 20 Mbit\/s/);
  t.same(point?.violations, []);
  const ample = await ask(t.testdir({}), "--samples 1000 --rtt 5ms --rate 1500 --value-bytes 4KiB");
  const needed = ample.point?.bandwidth?.needed ?? 0;
  t.ok(isNear(point?.bandwidth?.needed, needed), `${point?.bandwidth?.needed} of ${needed}`);
  t.has(curve?.answers, { bandwidth: "no", resync: "no" });
});

await t.test("an answer lists its assumptions, and marks the defaults", async (t) => {
  const dir = t.testdir({});
  const { status, out } = await commandHere(
    dir,
    ..."limits --bed sim --level 2 --flush 2ms --verbose".split(" "),
    ...QUICK.split(" "),
  );
  t.match({ status, out }, { status: 2, out: /^2 ms round trip: undecided\n/ }, "too few samples");
  t.match(out, /\n {2}write size +100 bytes \(default; --value-bytes\)\n/);
  t.match(out, /\n {2}flush +2ms\n/);
  t.match(out, /\n {2}time without distance +1 ms an operation plus its flush/);
  t.ok(out.split("\n").every(({ length }) => length <= 80));
});

await t.test(
  "a slower link or disk, larger writes or more load never turn no into yes",
  async (t) => {
    const dir = t.testdir({});
    const random = forkRandom(61, "worse inputs");
    let runs = 0;
    const answerTo = async (inputs: Readonly<Record<string, number>>): Promise<string> => {
      const { rtt, thinness = 1, flush, bytes, rate } = inputs;
      const { method, sites } = settingsOf({
        rtt: `${rtt}ms`,
        bandwidth: `${16_000 / thinness}kbit`,
        flush: [`${flush}ms`],
        valueBytes: String(bytes),
        rate: String(rate),
        samples: "40",
        failureTimeout: "2s",
        objective: ["write p50 < 14ms"],
      });
      const spec = { ...planOf({ seed: 1, level: 2 }).topology, ...sites[0] };
      const job = { ...method, isLatencyOnly: true, bed: "sim", spec, replay: "" } as const;
      const context = {
        env: {},
        signal: new AbortController().signal,
        onProgress: () => undefined,
      };
      const { measurement } = await runPoint(job, join(dir, String(runs++)), context);
      return decide(measurement, method.objectives).answer;
    };
    const firstAnswers: string[] = [];
    // Each input is about doubled in turn, so every walk crosses from yes to no somewhere.
    for (let walk = 0; walk < 2; walk += 1) {
      const inputs: Record<string, number> = {
        rtt: 2,
        thinness: 1,
        flush: 1,
        bytes: 1_000,
        rate: 20,
      };
      const names = Object.keys(inputs);
      const answers = [await answerTo(inputs)];
      const offset = random.below(names.length);
      for (let step = 0; step < 2 * names.length; step += 1) {
        const name = names[(offset + step) % names.length] ?? "";
        inputs[name] = Math.round((inputs[name] ?? 0) * (1.5 + random.below(100) / 100));
        answers.push(await answerTo(inputs));
      }
      t.ok(answers.includes("no"), answers.join());
      t.ok(answers.lastIndexOf("yes") < answers.indexOf("no"), answers.join());
      firstAnswers.push(answers[0] ?? "");
    }
    t.same(firstAnswers, ["yes", "yes"]);
  },
);

await t.test("a missing unit or input gets exit 4, and names the flag", async (t) => {
  const dir = t.testdir({ "fio.txt": "fio: command not found" });
  for (const [flags, message] of [
    ["--data-size=2000", /--data-size needs a unit/],
    ["--data-size=2Tb", /--data-size has an unknown unit/],
    ["--value-bytes=2MB", /--value-bytes must be/],
    ["--flush=2", /--flush needs a unit/],
    ["--flush=fio.txt", /--flush fio.txt has no percentiles/],
    ["--objective=resync<8h", /needs a sweep with --data-size/],
    ["--time-limit=3", /--time-limit/],
    ["--system=etcd --flush=2ms", /does not support --flush/],
    ["--system=etcd --data-size=2TB", /does not support --data-size/],
  ] as const) {
    const ended = await commandHere(dir, "limits", "--rtt=5ms", ...flags.split(" "));
    t.match(ended, { status: 4, err: message }, flags);
  }
});

await t.test("the time limit ends a test that would take hours", async (t) => {
  const flags =
    "--rtt 2ms --samples 200000 --request 1000writes --time-limit 3s --objective requestp99<5s";
  const { status, answer, warnings } = await ask(t.testdir({}), flags);
  t.same([status, answer], [2, "2 ms round trip: undecided"]);
  t.match(warnings[0], /reached its time limit/);
});

await t.test("jitter slows a copy no more than a longer link does", async (t) => {
  const flags = "--rtt 1ms --jitter 5ms --bandwidth 1Gbit --data-size 2TB --samples 20 --points 2";
  const { curve } = await ask(t.testdir({}), `${flags} --objective resync<6h`);
  t.equal(curve?.decision?.answer, "yes", `${curve?.resync?.bytesPerSecond} bytes a second`);
});

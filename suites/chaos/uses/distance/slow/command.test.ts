/**
 * Tests `faultline limits` from its flags to its output files, in the simulator. The command runs a
 * sweep: it measures a cluster at a series of distances, each called a point. The "probe" is the
 * client that writes at a fixed rate to measure downtime.
 */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { runProgram } from "../../../../../chaos/cli/program.ts";
import { unwrittenRecord } from "../../../../../chaos/run/run-record.ts";
import { ScriptedSession } from "../../../../../chaos/run/scripted-session.ts";
import { planOf } from "../../../../../chaos/run/suite/options.ts";
import { Load } from "../../../../../chaos/uses/distance/measurement/clients.ts";
import { measurePoint } from "../../../../../chaos/uses/distance/measurement/measure-point.ts";
import { planOfPoint } from "../../../../../chaos/uses/distance/measurement/run-point.ts";
import { simulatedTestbed } from "../../../../../chaos/uses/distance/measurement/testbed.ts";
import { askedLoadOf } from "../../../../../chaos/uses/distance/question/load-flags.ts";
import { settingsOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import type { VerdictDocument } from "../../../../../harness/record/types.ts";
import type { Curve } from "../../../../../reports/limits/curves.ts";
import { commandHere, inShell } from "../../../cli/here.ts";

const QUICK = ["limits", "--bed", "sim", "--samples", "100", "--flush", "1ms"];
const STORED = ["limits", "--from", ".faultline/limits/latest"];
const parse = (out: string) => JSON.parse(out) as { curves: Curve[]; folder: string };

await t.test("a sweep answers, stores its reports and can be checked again", async (t) => {
  const dir = t.testdir({});
  const swept = await commandHere(dir, ...QUICK, "--distance", "150,600mi", "--json");
  t.match(swept, { status: 2, out: "but that is undecided" }, "100 samples cannot bound a p99");
  const { curves, folder } = parse(swept.out);
  t.equal(curves.length, 2);
  t.match(folder, /\.faultline.limits/);
  for (const { fit, points, outcome } of curves) {
    t.equal(outcome, "within");
    t.ok(Math.abs((fit?.slope ?? 0) - 1) < 0.05, "a write takes one round trip");
    t.has(points[0], { miles: 150, setRttMs: 3.549, lostWrites: 0, divergentBlocks: 0 });
    t.ok((points[0]?.downtimeMs ?? 0) > 190, "a silent loss waits for the failure timeout");
  }
  const checked = await commandHere(dir, "check", join(folder, "points/level2-3.549ms"), "--json");
  const run = JSON.parse(checked.out) as VerdictDocument;
  t.has(run, { verdict: "pass", stored: { isSame: true } }, "a point is a run record");
  const atSiteB = run.recovery.find(({ site }) => site === "s2");
  t.equal(atSiteB?.interruptionMs, curves[0]?.points[0]?.downtimeMs, "with the same downtime");
  const chart = readFileSync(join(folder, "limits.svg"), "utf8");
  for (const label of [
    "Level 2",
    "Level 3",
    "fibre floor",
    "p99 &lt; 15ms",
    "150 miles",
    "10 ms",
  ]) {
    t.ok(chart.includes(label), label);
  }
  t.match(readFileSync(join(folder, "limits.csv"), "utf8"), /\r\n3,150,3.549,/);

  const again = await commandHere(dir, ...STORED, "--objective", "read p50 < 8ms");
  t.equal(again.status, 0);
  t.match(
    again.out.replaceAll("\n", " "),
    /^distance .* For read p50 < 8ms, Level 2 reaches at least 600 miles.* 3 reaches 295 miles/,
  );
  t.ok(again.out.split("\n").every(({ length }) => length <= 80));
  t.equal(readFileSync(join(folder, "limits.svg"), "utf8"), chart, "the first chart is kept");
});

await t.test("Ctrl-C keeps the points so far", async (t) => {
  const dir = t.testdir({});
  const stop = new AbortController();
  const err = (line: string) => (line.includes("point 2 of") ? stop.abort() : undefined);
  const { status } = await inShell(dir, (shell) =>
    runProgram(QUICK, "0", { ...shell, err, signal: stop.signal }),
  );
  t.equal(status, 130);
  t.match((await commandHere(dir, ...STORED)).out, /stopped after 1 of 4 points/);
});

await t.test("packet loss lengthens the tail, and a thin link lowers throughput", async (t) => {
  const dir = t.testdir({});
  const pointWith = async (...flags: string[]) => {
    const { out } = await commandHere(dir, ...QUICK, "--rtt=4", "--level=2", "--json", ...flags);
    return parse(out).curves[0]?.points[0];
  };
  const lossy = await pointWith("--loss=2%", "--failure-timeout=2s");
  t.ok((lossy?.writeMs.p99 ?? 0) > 2 * 4 + 1, "a lost segment takes another round trip");
  t.equal(lossy?.falseFailovers, 0);
  t.ok(((await pointWith("--bandwidth=2Mbit"))?.writesPerSecond.at1 ?? Infinity) < 62);
  t.ok(((await pointWith("--loss=30%"))?.falseFailovers ?? 0) > 0);
});

await t.test("the probe of a distant server slows down to fit its connection pool", async (t) => {
  const periodOf = (guest: string, rtt: number): number =>
    planOfPoint("local", planOf({ bed: "local", guest, rtt }).topology).workload.probePeriodMs;
  t.same([periodOf("postgres", 6), periodOf("postgres", 300), periodOf("kv", 300)], [5, 30, 50]);
});

await t.test("a write that is acknowledged but not stored is counted as lost", async (t) => {
  const plan = planOfPoint("sim", planOf({ seed: 1, rtt: 2 }).topology);
  const honest = await simulatedTestbed(plan, "");
  const origin = { commit: "", replay: "" };
  const session = new ScriptedSession(honest.rig, { plan, record: unwrittenRecord(), ...origin });
  const bed: typeof honest = {
    ...honest,
    connect(site, events) {
      const real = honest.connect(site, events);
      return {
        isOpen: () => real.isOpen(),
        close: () => real.close(),
        invoke: (method, args, done) =>
          real.invoke(method === "write" && args[0] === "k7" ? "ping" : method, args, done),
      };
    },
  };
  const point = await measurePoint({
    bed,
    ...askedLoadOf({ guest: "kv" }, [], {}),
    load: new Load(bed, { valueBytes: 100 }),
    session,
    impairment: null,
    samples: 20,
  });
  t.match(point, { lostWrites: 1, violations: [/^durability/] });
});

await t.test("flags take lists, ranges and units", async (t) => {
  const rtts = (flags: object) => settingsOf(flags).sites.map((it) => 2 * it.linkDelayMs);
  t.same(rtts({}), [0, 14.194], "a search starts at the ends");
  t.same(rtts({ points: "5" }), [0, 3.549, 7.097, 10.646, 14.194]);
  t.same(rtts({ rtt: "0.1s, 0..4ms,2", points: "3" }), [0, 2, 4, 100]);
  t.same(rtts({ rtt: "0.1..0.4s", points: "2" }), [100, 400], "a trailing unit applies to both");
  t.same(rtts({ rtt: "0.1,0.4s" }), [100, 400]);
  t.same(rtts({ rtt: "0..1, 200", points: "2" }), [0, 1, 200]);
  t.same(rtts({ rtt: "0,50,150" }), [0, 50, 150]);
  for (const range of ["0..1,200", "1,200..2,400", "0..12,500", "1,200", "0...600"])
    t.throws(() => rtts({ distance: `${range}mi` }), /is ambiguous/, range);
  t.same(rtts({ distance: "100km", routeFactor: "1" }), [0.98]);
  const rate = (bandwidth: string) => settingsOf({ bandwidth }).method.impairment?.rateKBps;
  t.same(["8Mbit", "8Mb/s", "8MB/s"].map(rate), [1_000, 1_000, 8_000]);
});

await t.test("bad input gets exit 4 and an example, and starts nothing", async (t) => {
  const dir = t.testdir({});
  for (const flags of [
    "--distance=600..0mi",
    "--distance=1,000mi",
    "--distance=",
    "--distance=365",
    "--rtt=5parsecs",
    "--rtt=0..900",
    "--points=1000",
    "--distance=0..1mi,2..3mi --points=40",
    "--distance=1mi --rtt=1",
    "--objective=fast",
    "--objective=downtime>1s",
    "--level=1",
    "--bandwidth=100",
    "--samples=50",
    "--rtt=0..100 --failure-timeout=200",
    "--lease=soon",
    "--objective=request\tp99<1s",
    "--request=12",
    "--request=40ms",
    "--request=1write+1,200ms",
    "--request=2000writes --rate=5",
    "--objective=throughput@0>5",
    "--objective=throughput>5MB",
    "--request=1write --workload=list",
    "--request=1write --rate=10 --objective=write\tp50<1s",
    "--rate=0",
    "--boot-ms=soon",
    "--system=etcd --boot-ms=1s",
    "--workload-option=a=1",
    "--ping=nowhere",
    "--ping=nowhere --distance=1km",
    "--from=nowhere",
    "--from=. --distance=1mi",
  ]) {
    const ended = await commandHere(dir, "limits", ...flags.split(" "));
    t.match(ended, { status: 4, err: /Example: faultline limits --/ }, flags);
  }
  t.same(readdirSync(dir), []);
});

/**
 * `replay` reproduces a simulated run byte for byte in another process, and detects a change of one
 * byte. Usage errors are tested in this process.
 */
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import {
  type ReplayCommandOptions,
  replayCommand,
} from "../../../chaos/cli/inspect/replay-command.ts";
import { shrinkCommand } from "../../../chaos/cli/inspect/shrink-command.ts";
import { reportFailure } from "../../../chaos/cli/shared/failure.ts";
import { startCluster } from "../../../chaos/index.ts";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { planSwarm } from "../../../chaos/random/draw-plan.ts";
import { differenceOf } from "../../../harness/record/first-difference.ts";
import { fullSizeTest } from "../../support/size.ts";

const ROOT = process.cwd();
const SHORT = ["--seed", "3", "--bed", "sim", "--workload", "short"];
const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-replay-")));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));

interface Ended {
  readonly status: number | undefined;
  readonly out: string;
  readonly err: string;
}

async function faultline(...args: readonly string[]): Promise<Ended> {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const main = join(ROOT, "dist/chaos/cli/main.js");
  const run = await execa(process.execPath, [main, ...args], {
    ...{ cwd, env, extendEnv: false, reject: false, stdin: "ignore" },
    ...{ timeout: 120_000, stripFinalNewline: false },
  });
  return { status: run.exitCode, out: run.stdout, err: run.stderr };
}

const shell = (out: string[], err: string[]) => {
  const screen = { width: 80, colour: false, isTty: false };
  return {
    ...{ env: {}, cwd, packageRoot: ROOT, signal: new AbortController().signal },
    ...{ outScreen: screen, errScreen: screen },
    out: (text: string) => out.push(text),
    err: (text: string) => err.push(text),
  };
};

async function here(command: (by: ReturnType<typeof shell>) => Promise<number>): Promise<Ended> {
  const [out, err]: [string[], string[]] = [[], []];
  const by = shell(out, err);
  const status = await command(by).catch((error: unknown) => reportFailure(error, by));
  return { status, out: out.join(""), err: err.join("") };
}

const replayHere = (run: string, options: Partial<ReplayCommandOptions> = {}): Promise<Ended> =>
  here((by) => replayCommand(run, { lines: 5, out: ".faultline", json: false, ...options }, by));
const shrinkHere = (run: string): Promise<Ended> =>
  here((by) => shrinkCommand(run, { seconds: 60, json: false }, by));

/** Copies the recorded run, and edits one of its files. */
function changed(name: string, file: string, change: (text: string) => string): string {
  cpSync(join(cwd, "run"), join(cwd, name), { recursive: true });
  const path = join(cwd, name, file);
  writeFileSync(path, change(readFileSync(path, "utf8")));
  return name;
}

/** Writes a run folder by hand, from a plan and an optional verdict. */
function forge(name: string, plan: unknown, verdict: unknown): string {
  mkdirSync(join(cwd, name), { recursive: true });
  writeFileSync(join(cwd, name, "plan.json"), JSON.stringify(plan));
  if (verdict !== null) writeFileSync(join(cwd, name, "verdict.json"), JSON.stringify(verdict));
  return name;
}

await t.test("the first difference is found, with both lines", (t) => {
  const of = (left: string, right: string) => differenceOf(Buffer.from(left), Buffer.from(right));
  t.equal(of("a\nb\n", "a\nb\n"), null);
  t.same(of("a\nbcd\n", "a\nbXd\n"), { line: 2, column: 1, left: "bcd", right: "bXd" });
  t.same(of("a\n", "a\nb\n"), { line: 2, column: 0, left: null, right: "b" }, "one has ended");
  t.same(of("a\nb", "a\nb\n"), { line: 2, column: 1, left: "b", right: "b" }, "no line end");
  t.same(of("", "x"), { line: 1, column: 0, left: null, right: "x" });
  t.match(of("é€\nx1", "é€\nx2"), { line: 2, column: 1 });
  t.end();
});

await t.test("a simulated run is reproduced byte for byte from its folder", async (t) => {
  const ran = await faultline("run", "level2/kill-active", ...SHORT);
  t.equal(ran.status, 0, ran.err);
  cpSync(realpathSync(join(cwd, ".faultline/runs/latest")), join(cwd, "run"), { recursive: true });
  const again = await faultline("replay", ".faultline/runs/latest");
  t.equal(again.status, 0, again.err);
  t.match(again.out, /^identical {2}events\.ndjson and history\.ndjson, byte for byte\n/);
  t.match(again.out, /\n\.faultline\/runs\/\S+-level2-kill-active-3\n$/);
});

await t.test("a plan file alone is run, and compared with nothing", async (t) => {
  cpSync(join(cwd, "run/plan.json"), join(cwd, "alone.json"));
  const { status, out } = await replayHere("alone.json", { json: true });
  t.equal(status, 0, "that of the verdict");
  t.match(JSON.parse(out), {
    isIdentical: false,
    compared: { length: 0 },
    verdict: { verdict: "pass" },
  });
});

await t.test("a changed line fails, but is unknown if the commits differ", async (t) => {
  const bad = changed("bad", "history.ndjson", (text) => text.replace('"at":', '"at":1'));
  const found = await replayHere(bad);
  t.equal(found.status, 1, found.err);
  t.match(found.out, /^DIFFERENT {2}first at history\.ndjson, line 2\n {2}stored +.*"at":1/);
  t.ok(
    found.out
      .split("\n")
      .slice(0, 3)
      .every((line) => line.length <= 80),
    "cut to the screen",
  );
  const verdict = join(cwd, bad, "verdict.json");
  writeFileSync(
    verdict,
    readFileSync(verdict, "utf8").replace(/"commit": *"[^"]*"/, '"commit": "c0ffee"'),
  );
  const other = await replayHere(bad, { json: true });
  t.equal(other.status, 2, "two programs");
  t.match(JSON.parse(other.out), {
    ...{ isIdentical: false, difference: { file: "history.ndjson", line: 2 } },
    commits: { stored: "c0ffee" },
  });
});

await t.test("--until stops at an event or an instant and shows the hosts", async (t) => {
  const stopped = await replayHere("run", { until: "60" });
  t.equal(stopped.status, 0, stopped.err);
  t.match(stopped.out, /stopped at [\d.]+ ms, after event \d+\n {2}a +alive true, derived /);
  t.match(stopped.out, /events so far are identical/);
  const { atUs, line, hosts, last } = JSON.parse(
    (await replayHere("run", { until: "1500ms", json: true })).out,
  ) as Readonly<Record<"atUs" | "line", number> & Record<"hosts" | "last", readonly unknown[]>>;
  t.ok(atUs <= 1_500_000 && atUs > 1_400_000 && line > 60, `${atUs} µs, event ${line}`);
  t.equal(hosts.length, 2);
  t.equal(last.length, 6);
  const lines = readFileSync(join(cwd, "run/events.ndjson"), "utf8").trimEnd().split("\n");
  const at = (text: string | undefined): number => (JSON.parse(text ?? "{}") as { at: number }).at;
  t.ok(at(lines[line]) > 1_500_000, "the next event comes later");
  const end = await replayHere("run", { until: String(lines.length), json: true });
  t.match(JSON.parse(end.out), { line: lines.length }, "the last event of all, of the teardown");
  const beyond = await replayHere("run", { until: String(lines.length + 1) });
  t.equal(beyond.status, 4);
  t.match(beyond.err, /the run ended at [\d.]+ ms, before that point/);
  t.match((await replayHere("run", { until: "soon" })).err, /must be an event number or a time/);
  const cut = changed("cut", "events.ndjson", (text) => text.slice(0, 3_000));
  t.equal((await replayHere(cut, { until: "60" })).status, 0, "the same as far as the record goes");
  const off = changed("off", "events.ndjson", (text) => text.replace('"state"', '"stale"'));
  const differs = await replayHere(off, { until: "60" });
  t.equal(differs.status, 2);
  t.match(differs.out, /events differ: /);
});

await t.test("what cannot be done is refused before anything runs", async (t) => {
  const local = forge("local", planSwarm("calm", { seed: 1, bed: "local" }), null);
  const refused: readonly (readonly [Promise<Ended>, RegExp])[] = [
    [replayHere("nowhere"), /nowhere does not exist\nhint: Pass a run folder/],
    [replayHere("."), /is a folder without plan\.json/],
    [replayHere("run", { runs: 3 }), /--runs and --host-command need real processes/],
    [
      replayHere(local, { until: "5" }),
      /--until needs a simulated run, but this one used bed local/,
    ],
    [replayHere(local), /the plan has no stored verdict/],
    [shrinkHere("run"), /the verdict of run is pass: only a failed run can be shrunk/],
    [shrinkHere(forge("none", planSwarm("calm", { seed: 1, bed: "sim" }), null)), /has no verdict/],
  ];
  for (const [ended, words] of refused) {
    const { status, err } = await ended;
    t.equal(status, 4, err);
    t.match(err, words);
  }
  const fixed = changed("fixed", "verdict.json", (text) =>
    text.replace(/"verdict": *"pass"/g, '"verdict": "fail"'),
  );
  t.match(
    (await shrinkHere(fixed)).err,
    /the plan no longer reproduces the recorded failure\nhint: .*commit/,
  );
});

await fullSizeTest("a plan of real processes is repeated and counted", async (t) => {
  const plan = planRun(loadScenario("level2/kill-active"), {
    seed: 3,
    bed: "local",
    workload: "short",
  });
  const check = { name: "durability", verdict: "fail", why: "lost" };
  forge("real", plan, { schema: 1, verdict: "fail", commit: "c0ffee", checks: [check] });
  const { status, out, err } = await faultline("replay", "real", "--runs", "1");
  t.equal(status, 1, err);
  t.match(out, /otherwise +pass\n +\.faultline\/runs\/\S+\n/);
  t.match(out, /\n0 of 1 runs matched the stored verdict \(fail: durability\)\n/);
});

await t.test(
  "the record of a suite is not replayed: its plan is not all that it did",
  async (t) => {
    const cluster = await startCluster({ name: "mine", bed: "sim", seed: 3, out: cwd });
    await cluster.close();
    const options = { out: cwd, json: false, lines: 10 };
    const { status, err } = await here((by) => replayCommand(cluster.folder, options, by));
    t.equal(status, 4);
    t.match(err, /a suite's record[\s\S]*Run the suite again/);
  },
);

// chaos/slow/shrink shrinks simulated runs on every push.
await fullSizeTest("a failed real run is shrunk, and its result is repeated", async (t) => {
  // The standby boots the VM, which the scenario forbids. A starved machine does not excuse that.
  const steps = [
    { atMs: 0, fault: "delay-link", on: "standby", latencyMs: 2 },
    { atMs: 0, fault: "kill-host", on: "active" },
  ];
  const scenario = { beds: ["local"], workload: "short", steps, expect: { mustNotBoot: [1] } };
  writeFileSync(join(cwd, "no-boot.json"), JSON.stringify(scenario));
  t.equal((await faultline("run", "no-boot.json", "--out", "boot")).status, 1);
  const { status, out, err } = await faultline("shrink", "boot/runs/latest", "--runs", "1");
  t.equal(status, 0, err);
  t.match(out, /\n {2}reproduces +in 1 of 1 run\n/);
  t.match(out, /\n {2}replay +.* run boot\S+scenario\.yaml --seed \d+ --bed local\n/);
});

/**
 * The simulator agrees with real processes: the same fault plans give the same verdicts and
 * downtimes, within the model's error (docs/internals/simulator.md, "Agreement with real
 * processes"). Ten scenarios run with two failure timeouts in both test beds, `sim` and `local`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import * as v from "valibot";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import type { BedName } from "../../../chaos/plan/choices.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import { readEvents } from "../../../harness/record/reader.ts";
import { watchMachine } from "../../../harness/support/machine.ts";
import { wasStarved } from "../../../harness/support/starvation.ts";
import { untimedCopy } from "../../support/untimed.ts";
import { COMPARED_SCENARIOS } from "./compared.ts";

const SEED = 2;
const TIMEOUT_MS = 200;
/**
 * Bounds on the difference in downtime between `local` and `sim`, in milliseconds: for each plan,
 * and for its median growth when the failure timeout doubles. The machine's CPU time, which the
 * simulator lacks, cancels in the growth.
 */
const MODEL_ERROR = { each: 300, growth: 60 } as const;
/** By default `local` has five times the simulator's load. */
const CLIENTS = { count: 4, thinkMs: 100 };

const BIN = join(process.cwd(), "harness/cli/bin.js");
const out = mkdtempSync(join(tmpdir(), "faultline-same-"));
t.teardown(() => rmSync(out, { recursive: true, force: true }));
t.setTimeout(900_000);

const VERDICT = v.object({
  verdict: v.string(),
  checks: v.array(v.object({ name: v.string(), verdict: v.string(), why: v.string() })),
  recovery: v.array(v.object({ interruptionMs: v.nullable(v.number()) })),
});

/**
 * For how long no host ran after the latest run's power loss, or 0 without one. That includes the
 * start of Node, which the simulator does not model.
 */
function withoutHostMs(): number {
  const { lines } = readEvents(join(out, "runs/latest/events.ndjson"));
  const cutAt = eventsNamed(lines, "fault").find(({ fault }) => fault === "cut-power")?.atInjectUs;
  if (cutAt === undefined) return 0;
  const starts = eventsNamed(lines, "page").filter(
    ({ why, at }) => why === "started" && at > cutAt,
  );
  return (Math.min(...starts.map(({ at }) => at)) - cutAt) / 1_000;
}

async function run(name: string, bed: BedName, timeoutMs: number) {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const file = untimedCopy(name, out, { clients: CLIENTS, "topology.failureTimeout": timeoutMs });
  const args = ["run", file, "--seed", String(SEED), "--bed", bed, "--workload", "short"];
  const { stdout, stderr } = await execa(process.execPath, [BIN, ...args, "--json", "--out", out], {
    ...{ env, extendEnv: false, reject: false, stdin: "ignore", timeout: 120_000 },
  });
  if (stdout === "") throw new Error(`${args.join(" ")} said nothing: ${stderr.slice(-500)}`);
  const { verdict, checks, recovery } = v.parse(VERDICT, JSON.parse(stdout));
  const bad = checks.filter((check) => check.verdict !== "pass");
  const downtimesMs = recovery.flatMap(({ interruptionMs }) => interruptionMs ?? []);
  return {
    verdict,
    said: bad.map((check) => `${check.name}: ${check.why}`).join("; "),
    interruption:
      downtimesMs.length === 0
        ? Number.NaN
        : Math.round(Math.max(...downtimesMs) - withoutHostMs()),
  };
}

const stepsOf = (name: string, bed: BedName) =>
  planRun(loadScenario(name), { seed: SEED, bed, workload: "short" }).steps;

/** The downtime in `local` less that in `sim`. */
async function errorOf(t: Test, name: string, timeoutMs: number, localTimeoutMs = timeoutMs) {
  const sim = await run(name, "sim", timeoutMs);
  const local = await run(name, "local", localTimeoutMs);
  const title = `${name} at ${timeoutMs} ms: sim ${sim.interruption}, local ${local.interruption}`;
  t.same([local.verdict, sim.verdict], ["pass", "pass"], title, { sim, local });
  return local.interruption - sim.interruption;
}

const errors: number[] = [];
const growths: number[] = [];
const watch = watchMachine();

await t.test("twenty plans pass in both beds", async (t) => {
  for (const name of COMPARED_SCENARIOS) {
    t.same(stepsOf(name, "local"), stepsOf(name, "sim"), `${name}: one plan`);
    const usual = await errorOf(t, name, TIMEOUT_MS);
    const doubled = await errorOf(t, name, 2 * TIMEOUT_MS);
    errors.push(usual, doubled);
    growths.push(doubled - usual);
  }
});

// A host that waits for a CPU stalls, which the simulator models only as a fault. The skip fails the
// nightly run, and names the machine as the cause.
const skip = (await wasStarved(watch.stop())) ?? false;
await t.test("the downtimes agree within the model's error", { skip }, async (t) => {
  growths.sort((left, right) => left - right);
  const median = growths[Math.floor(growths.length / 2)] ?? Number.NaN;
  // A downtime that was not measured makes this NaN.
  const worst = Math.max(...errors.map(Math.abs));
  t.ok(worst <= MODEL_ERROR.each, `worst error ${worst} ms`);
  t.ok(Math.abs(median) <= MODEL_ERROR.growth, `median growth ${median} ms of ${growths.join()}`);
});

await t.test("control: real hosts that wait five times as long exceed both bounds", async (t) => {
  const name = "power/both-at-once";
  const error = await errorOf(t, name, TIMEOUT_MS, 5 * TIMEOUT_MS);
  const growth = error - (await errorOf(t, name, TIMEOUT_MS));
  t.ok(error > MODEL_ERROR.each, `error ${error} ms`);
  t.ok(growth > MODEL_ERROR.growth, `growth ${growth} ms`);
});

/**
 * The simulator agrees with real processes: the same fault plans give the same verdicts and
 * downtimes, within the model's error (docs/internals/simulator.md, "Agreement with real
 * processes"). Two plans of each of ten scenarios run in both test beds, `sim` and `local`.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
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

const SEEDS = [1, 2];
/**
 * Bounds on the difference in downtime between `local` and `sim`, in milliseconds: for the median
 * and for each plan (docs/internals/simulator.md).
 */
const MODEL_ERROR = { median: 60, each: 300 } as const;
const FIGURES_MIN = 10;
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

async function run(name: string, seed: number, bed: BedName, fields = {}) {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const file = untimedCopy(name, out, { clients: CLIENTS, ...fields });
  const args = ["run", file, "--seed", String(seed), "--bed", bed, "--workload", "short"];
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
      downtimesMs.length === 0 ? null : Math.round(Math.max(...downtimesMs) - withoutHostMs()),
  };
}

const stepsOf = (name: string, seed: number, bed: BedName) =>
  planRun(loadScenario(name), { seed, bed, workload: "short" }).steps;

/** The differences in milliseconds, for the plans that were timed in both beds. */
const errors: number[] = [];
const watch = watchMachine();

await t.test("twenty plans pass in both beds", async (t) => {
  for (const name of COMPARED_SCENARIOS) {
    for (const seed of SEEDS) {
      t.same(stepsOf(name, seed, "local"), stepsOf(name, seed, "sim"), `${name} ${seed}: one plan`);
      const sim = await run(name, seed, "sim");
      const local = await run(name, seed, "local");
      const said = `local: ${local.said}; sim: ${sim.said}`;
      t.same([local.verdict, sim.verdict], ["pass", "pass"], `${name} ${seed}: verdicts (${said})`);
      t.comment(`${name} ${seed}: sim ${sim.interruption} ms, local ${local.interruption} ms`);
      if (local.interruption === null || sim.interruption === null) continue;
      errors.push(local.interruption - sim.interruption);
    }
  }
});

// A host that waits for a CPU stalls, which the simulator models only as a fault. The skip fails the
// nightly run, and names the machine as the cause.
const skip = (await wasStarved(watch.stop())) ?? false;
await t.test("the downtimes agree within the model's error", { skip }, (t) => {
  errors.sort((left, right) => left - right);
  const median = errors[Math.floor(errors.length / 2)] ?? Number.NaN;
  const worst = Math.max(...errors.map(Math.abs));
  t.ok(errors.length >= FIGURES_MIN, `${errors.length} spans were measured in both beds`);
  t.ok(Math.abs(median) <= MODEL_ERROR.median, `median error ${median} ms`);
  t.ok(worst <= MODEL_ERROR.each, `worst error ${worst} ms`);
  t.end();
});

await t.test("control: hosts with a longer lease disagree after a power loss", async (t) => {
  const sim = await run("power/both-at-once", 2, "sim");
  const local = await run("power/both-at-once", 2, "local", { topology: { failureTimeout: "1s" } });
  const error = (local.interruption ?? Number.NaN) - (sim.interruption ?? Number.NaN);
  t.ok(error > MODEL_ERROR.each, `error ${error} ms`);
});

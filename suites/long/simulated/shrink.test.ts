/**
 * `faultline shrink` reduces a failing fault plan to a smaller one that fails for the same reason.
 * The test builds a mutant (the program with a deliberate bug in its lease), and shrinks a stored
 * plan of 40 faults.
 */
import { mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { parsePlan } from "../../../chaos/plan/plan.ts";
import { MUTATIONS } from "../../tools/mutants/mutations.ts";
import { plant } from "../../tools/mutants/plant.ts";

const ROOT = process.cwd();
/** A stored random plan, because the plan for a seed may change. */
const FORTY = join(ROOT, "suites/chaos/stored/forty-faults.json");
const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-shrink-")));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
t.setTimeout(600_000);

interface Ended {
  readonly status: number | undefined;
  readonly out: string;
  readonly err: string;
}

async function faultline(root: string, ...args: readonly string[]): Promise<Ended> {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const main = join(root, "dist/chaos/cli/main.js");
  const run = await execa(process.execPath, [main, ...args], {
    ...{ cwd, env, extendEnv: false, reject: false, stdin: "ignore" },
    ...{ timeout: 300_000, stripFinalNewline: false },
  });
  return { status: run.exitCode, out: run.stdout, err: run.stderr };
}

await t.test("a failing plan of 40 faults is reduced to a few that fail again", async (t) => {
  const mutation = MUTATIONS.find(({ rule }) => rule === "P2, P4");
  if (mutation === undefined) throw new Error("the lease's mutation is gone");
  const root = plant(ROOT, mutation);
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  const seed = ["--seed", "70", "--bed", "sim"];
  const ran = await faultline(root, "run", "swarm/everything", "--plan", FORTY);
  t.equal(ran.status, 1, ran.err);
  const { status, out, err } = await faultline(root, "shrink", ".faultline/runs/latest", "--json");
  t.equal(status, 0, err);
  const found = JSON.parse(out) as Readonly<Record<string, unknown>> & {
    readonly steps: { readonly before: number; readonly after: number };
    readonly reason: readonly string[];
    readonly scenario: string;
    readonly plan: string;
    readonly replay: string;
    readonly tries: number;
    readonly seconds: number;
  };
  t.match(found.steps, { before: 40 });
  t.ok(
    found.steps.after <= 4,
    `${found.steps.after} steps, ${found.tries} tries, ${found.seconds} s`,
  );
  t.ok(found.reason.some((word) => word.startsWith("invariants: ")));
  t.match(found.replay, `npx --no-install faultline run ${found.scenario} --seed 70 --bed sim`);
  const plan = (name: string) => parsePlan(readFileSync(join(cwd, name), "utf8"), name);
  t.same(plan(found.plan.replace(/json$/, "yaml")), plan(found.plan), "the same plan twice");
  const again = await faultline(root, "run", found.scenario, ...seed);
  t.equal(again.status, 1, again.err);
  const rule = found.reason.find((word) => word.startsWith("invariants: ")) ?? "no rule";
  t.ok(again.out.replace(/\s+/g, " ").includes(rule), "the same rule is broken");
  t.equal(
    (await faultline(ROOT, "run", found.scenario, ...seed)).status,
    0,
    "the true core passes",
  );
});

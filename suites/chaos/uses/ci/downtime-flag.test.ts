/** `--max-downtime` replaces a built-in scenario's own limit, but only on a real bed. */
import { readFileSync } from "node:fs";
import t from "tap";
import { scenarioNames } from "../../../../chaos/plan/catalogue.ts";
import type { Plan } from "../../../../chaos/plan/plan.ts";
import { prepareRuns, type RunsAsked } from "../../../../chaos/uses/ci/scenario-runs.ts";
import type { Place } from "../../../../chaos/uses/ci/types.ts";

const name = "level3/kill-active";

await t.test("which limits a plan gets", async (t) => {
  const cwd = t.testdir({ "mine.yaml": readFileSync(`chaos/scenarios/${name}.yaml`, "utf8") });
  const place = { cwd, env: {}, signal: new AbortController().signal } as Place;
  const planOf = (asked: Partial<RunsAsked>): Plan =>
    prepareRuns({ name, bed: "local", out: cwd, commit: "", ...asked }, place).planFor(1);
  const own = planOf({}).expect;
  const { interruptionMaxMs, ...untimed } = own;
  const flag = { maxDowntime: 2_000 };
  t.ok(interruptionMaxMs);
  for (const bed of ["local", "compose"] as const) {
    const { expect, gates } = planOf({ ...flag, bed });
    t.strictSame({ expect, gates }, { expect: untimed, gates: { maxDowntimeMs: 2_000 } }, bed);
  }
  t.strictSame(planOf({ ...flag, bed: "sim" }).expect, own, "simulated times are exact");
  t.strictSame(planOf({ ...flag, name: "mine.yaml" }).expect, own, "the user's own file");
  t.strictSame(planOf({ maxRedundancy: 2_000 }).expect, own, "another flag");
});

await t.test("built-in scenarios limit downtime only by the field that is replaced", async (t) => {
  const hasOther = (each: string): boolean =>
    readFileSync(`chaos/scenarios/${each}.yaml`, "utf8").includes("maxDowntimeMs");
  t.same(scenarioNames().filter(hasOther), []);
});

/**
 * A plan is a scenario with its random ranges resolved by a seed. The same scenario and seed always
 * give the same plan, and an invalid file is refused with the location of each error. The inputs
 * are the shipped scenarios, and copies of one with a line changed. Link targets, such as the
 * replication link `a>b/alink1`, are tried with `jam-link`, a fault that holds bytes back.
 */
import { readFileSync } from "node:fs";
import t from "tap";
import { loadScenario, scenarioNames } from "../../../chaos/plan/catalogue.ts";
import { parsePlan, planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../chaos/plan/scenario.ts";
import { isFaultStep, type PlanStep } from "../../../chaos/plan/steps.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { sampled } from "../../support/size.ts";

const GOOD = readFileSync("chaos/scenarios/level2/kill-active.yaml", "utf8");
const KILL = loadScenario("level2/kill-active");
const SEEDS = Array.from({ length: 200 }, (_, index) => index + 1);

function mistakeOf(text: string): string {
  try {
    parseScenario(text, "my.yaml");
  } catch (error: unknown) {
    if (error instanceof HarnessError) return `${error.code} ${error.message}`;
    throw error;
  }
  return "no mistake";
}

await t.test("every shipped scenario is valid, and its plans can be stored and read", (t) => {
  t.ok(scenarioNames().length >= 20, "they are found in every folder");
  for (const name of sampled(scenarioNames(), 10)) {
    const scenario = loadScenario(name);
    for (const bed of scenario.beds) {
      const plan = planRun(scenario, { seed: 7, bed });
      t.same(parsePlan(JSON.stringify(plan), "plan.json"), plan, `${name} in ${bed}`);
    }
  }
  t.end();
});

await t.test("equal seeds give equal plans, and seeds together use the whole range", (t) => {
  const plans = SEEDS.map((seed) => planRun(KILL, { seed, bed: "sim" }));
  t.same(
    plans,
    SEEDS.map((seed) => planRun(KILL, { seed, bed: "sim" })),
  );
  const instants = plans.map(({ steps }) => steps[0]?.atMs ?? -1);
  t.ok(Math.min(...instants) >= 0 && Math.max(...instants) <= 500, "inside the range");
  t.ok(new Set(instants).size > 100, "spread over the range");
  const preferred = plans.filter(({ topology }) => topology.preferred === "a").length;
  t.ok(preferred > 60 && preferred < 140, `about half prefer a: ${preferred}`);
  t.end();
});

await t.test("simulated and real runs get the same plan, except for the load", (t) => {
  const [local, sim] = [
    planRun(KILL, { seed: 7, bed: "local" }),
    planRun(KILL, { seed: 7, bed: "sim" }),
  ];
  t.same(local.steps, sim.steps);
  t.same(local.topology, sim.topology);
  t.match(local.workload, { spec: { clients: 8, thinkMs: 40 }, probePeriodMs: 2 });
  t.match(sim.workload, { spec: { clients: 4, thinkMs: 100 }, probePeriodMs: 10 });
  t.end();
});

await t.test("the short workload takes a third of the reference's time", (t) => {
  const { workload } = planRun(KILL, { seed: 7, bed: "local", workload: "short" });
  t.match(workload, { spec: { warmUpMs: 300, calmMs: 700 }, afterServiceMs: 1_000 });
  t.end();
});

await t.test("an error is reported with line and column", (t) => {
  const lineOf = (text: string): number => GOOD.slice(0, GOOD.indexOf(text)).split("\n").length;
  const table: readonly (readonly [string, string, string, RegExp])[] = [
    [
      "an unknown fault",
      "fault: kill-host",
      "fault: kill-hots",
      /fault: unknown .*did you mean "kill-host"/,
    ],
    ["an unknown field", "title:", "titel:", /titel: unknown field; did you mean "title"/],
    ["a wrong type", "level: 2", "level: two", /level: must be 1, 2 or 3, got "two"/],
    ["a range turned round", "{ from: 0, to: 500 }", "{ from: 9, to: 5 }", /must not be above/],
    [
      "no instant",
      "- atMs: { from: 0, to: 500 }\n    during",
      "- during",
      /either `atMs` or `when`/,
    ],
    ["a budget that does not fit", "budget: inside", "budget: outside", /safety-only/],
    ["an operator without a word", "fault: kill-host", "operator: resign", /operator: must be/],
    ["an unknown wait", "atMs: { from: 0, to: 500 }", "when: { after: lunch }", /when.after: /],
    [
      "a step to come",
      "atMs: { from: 0, to: 500 }",
      "when: { after: healed, step: 2 }",
      /before it/,
    ],
    ["a host that there is not", "on: active", "on: c", /steps.0.on: there is no process "c"/],
    ["a service in place of a host", "on: active", "on: q1", /"q1" is not a host: use a, b/],
    [
      "a percentage of nothing",
      "atMs: { from: 0, to: 500 }",
      "when: { after: calm, atPercent: 3 }",
      /resync/,
    ],
  ];
  for (const [what, from, to, expected] of table) {
    const lines = mistakeOf(GOOD.replace(from, to)).split("\n");
    const said = lines.find((line) => expected.test(line)) ?? `none of ${lines.join("; ")}`;
    t.match(said, expected, what);
    const [, line, column] = /my\.yaml:(\d+):(\d+): /.exec(said) ?? [];
    t.equal(Number(line), lineOf(from), `${what}: line`);
    t.ok(Number(column) >= 1, `${what}: column`);
  }
  t.end();
});

await t.test("silent corruption needs `forMs` if the disks must end up equal", (t) => {
  const rotten = GOOD.replace("fault: kill-host", "fault: rot-disk").replace(
    "during: unfinished-write",
    "blocks: 2",
  );
  t.match(mistakeOf(rotten), /^no mistake$/, "the plan waits for the service alone");
  const equal = rotten.replace("converge: service", "converge: duplex");
  t.match(mistakeOf(equal), /my.yaml:\d+:\d+: steps: .*rot-disk.* need `forMs`/);
  t.match(mistakeOf(equal.replace("blocks: 2", "forMs: 9")), /^no mistake$/);
  t.end();
});

await t.test("a step may name only processes and links of its topology", (t) => {
  const mistakes = (step: string, topology = "quorum: one"): string =>
    mistakeOf(
      GOOD.replace("fault: kill-host\n    on: active", step)
        .replace("during: unfinished-write", "forMs: 9")
        .replace("quorum: one", topology),
    );
  const both = "quorum: none\n  switches: two";
  for (const [step, topology, expected] of [
    ["fault: jam-link\n    on: a>b/alink1", "quorum: one", /^no mistake$/],
    [
      "fault: jam-link\n    on: b>c/alink1",
      "quorum: one",
      /steps.0.on: there is no (link|process)/,
    ],
    ["fault: jam-link\n    on: between-sites", "quorum: one", /between-sites has no link/],
    ["fault: jam-link\n    on: between-sites", both, /^no mistake$/],
    ["fault: jam-link\n    on: a\n    channels: [trunk]", "quorum: one", /a has no link of trunk/],
    ["fault: jam-link\n    on: a\n    channels: [alink, mgnt]", "quorum: one", /channels.*mgnt/],
    ["fault: kill-quorum", "quorum: one", /^no mistake$/],
    ["fault: kill-quorum", both, /my.yaml:\d+:\d+: steps.0.on: there is no "quorum"/],
    ["fault: kill-quorum\n    on: q2", "quorum: one", /there is no process "q2"/],
    ["fault: kill-quorum\n    on: q2", "quorum: two", /^no mistake$/],
    ["fault: cut-power\n    secondAfterMs: 1\n    first: c", "quorum: one", /steps.0.first: /],
  ] as const) {
    t.match(mistakes(step, topology), expected, `${step}, ${topology}`);
  }
  t.end();
});

await t.test("a seed resolves every range of a step, each from its own random stream", (t) => {
  const two = loadScenario("level2/return-and-kill-other");
  const plans = SEEDS.map((seed) => planRun(two, { seed, bed: "local" }));
  const values = plans.map(({ steps }) => [steps[0]?.atMs, forMsOf(steps[0]), steps[1]?.when]);
  const [at, span, plus] = [0, 1, 2].map((index) => {
    return new Set(values.map((all) => JSON.stringify(all[index]))).size;
  });
  t.ok(
    Math.min(at ?? 0, span ?? 0, plus ?? 0) > 80,
    `instants ${at}, spans ${span}, waits ${plus}`,
  );
  t.ok(
    plans.every(({ steps }) => Number(forMsOf(steps[0])) >= 200),
    "inside the range",
  );
  t.match(plans[0]?.steps[1]?.when, { after: "duplex", plusMs: Number });
  t.end();
});

function forMsOf(step: PlanStep | undefined): number | null {
  return step !== undefined && isFaultStep(step) ? step.forMs : null;
}

await t.test("a missing field is reported at its parent", (t) => {
  t.match(mistakeOf("level: 2"), /my\.yaml:1:1: steps: is missing/);
  const returning = GOOD.replace("fault: kill-host", "fault: restart-host");
  t.match(mistakeOf(returning), /my\.yaml:\d+:\d+: steps\.0\.forMs: is missing/);
  t.match(mistakeOf(GOOD.replace("    on: active\n", "")), /steps\.0\.on: is missing/);
  t.end();
});

await t.test("invalid YAML is reported with line and column", (t) => {
  t.match(mistakeOf("name: [a\ntitle: b\n"), /^BAD_SCENARIO my\.yaml:2:\d+: /);
  t.match(mistakeOf(""), /^BAD_SCENARIO my\.yaml:1:1: the file is empty/);
  t.match(mistakeOf("name: *gone\n"), /^BAD_SCENARIO my\.yaml.*gone/, "an alias of nothing");
  t.end();
});

await t.test("an unknown scenario is refused with the closest names", (t) => {
  const hintOf = (name: string): string => {
    try {
      loadScenario(name);
    } catch (error: unknown) {
      if (error instanceof HarnessError && error.code === "BAD_SCENARIO") return error.hint;
    }
    return "none";
  };
  const list = "Give a YAML file or a name from `faultline list`.";
  const near = "level2/kill-active or level3/kill-active";
  t.match(hintOf("level2/kill-actvie"), `Did you mean ${near}`);
  t.match(hintOf("kill-active"), near, "also without its folder");
  t.equal(hintOf("nonsense"), list);
  t.equal(
    hintOf("chaos/scenarios/power/both-at-onec.yaml"),
    `Did you mean both-at-once.yaml? ${list}`,
  );
  t.end();
});

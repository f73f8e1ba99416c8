/**
 * Scenario files as users write them: defaults, units, error messages, the JSON Schema, and the
 * files that `faultline init` generates.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Ajv } from "ajv";
import t from "tap";
import { parse } from "yaml";
import { loadScenario, scenarioNames } from "../../../chaos/plan/catalogue.ts";
import { scenarioJsonSchema } from "../../../chaos/plan/json-schema.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { parseScenario, type Scenario } from "../../../chaos/plan/scenario.ts";
import { type ClusterOptions, planOf } from "../../../chaos/run/suite/options.ts";
import { commandHere } from "../cli/here.ts";

const STEP = "{atMs: 100, fault: kill-host, on: active}";
const MINIMAL = `steps: [${STEP}]\n`;
const WITH_UNITS = `
level: "3"
topology: {linkDelayMs: 250us, bootDelayMs: 5s, memoryPages: "32"}
steps:
  - &slow {atMs: 1.5s, fault: delay-link, on: a, latencyMs: 0.5ms, lossPercent: 1%}
  - {<<: *slow, atMs: {from: 1m, to: 60s}}
expect: {maxDowntimeMs: 2s, boots: "0"}
`;
const read = (text: string): Scenario => parseScenario(text, "dir/My Test.yaml");

await t.test("a scenario needs only steps", (t) => {
  t.has(read(MINIMAL), { name: "my-test", level: 2, converge: "service", budget: "inside" });
  t.same(read(`# pasted\r${MINIMAL.replaceAll(" ", "\u00a0")}`), read(MINIMAL));
  t.equal(read(`${MINIMAL}budget: outside`).converge, "safety-only");
  t.equal(read(`${MINIMAL}converge: resolved`).budget, "outside");
  t.same(read(MINIMAL.replace("kill-host", "lose-flushes")).beds, read(MINIMAL).beds);
  t.end();
});

await t.test("units, quoted numbers and merge keys reach the plan", (t) => {
  t.hasStrict(planRun(read(WITH_UNITS), { seed: 1, bed: "sim", bootDelayMs: 0 }), {
    level: 3,
    topology: { linkDelayMs: 0.25, bootDelayMs: 5_000, memoryPages: 32 },
    steps: [{ atMs: 1_500 }, { atMs: 60_000, latencyMs: 0.5, lossPercent: 1 }],
    expect: { maxDowntimeMs: 2_000, boots: 0 },
  });
  t.end();
});

await t.test("a problem names the field, the rule and the value", (t) => {
  for (const [text, message] of [
    [
      `${MINIMAL}clients: {count: 1.2}`,
      "clients.count: must be a whole number from 1 to 256, got 1.2",
    ],
    [
      MINIMAL.replace("100", "soon"),
      'must be a duration from 0 to 1h in steps of 1ms, such as 500ms, got "soon"',
    ],
    [MINIMAL.replace("atMs", "at"), 'steps.0.at: unknown field; did you mean "atMs"?'],
    [`${MINIMAL}distance: 5mi`, 'it belongs under "topology"'],
    [`${MINIMAL}topology:\n\tquorum: one\n\trtt: 1`, "Tabs are not allowed"],
    [`${MINIMAL}checks: []`, "checks: must not be empty"],
    [`${MINIMAL}"\\e[31m\\n": 1`, String.raw`\u001b[31m\n: unknown field`],
    [`${MINIMAL}name: ${"a".repeat(201)}`, "name: must be at most 200 characters, got 201"],
    [`steps: [&s ${STEP}${", *s".repeat(1_000)}]`, "at most 1000 steps, got 1001"],
  ] as const) {
    t.throws(() => read(text), { code: "BAD_SCENARIO", message });
  }
  const folder = t.testdir({ "huge.yaml": `steps:\n${`- ${STEP}\n`.repeat(100_000)}` });
  t.throws(() => loadScenario(join(folder, "huge.yaml")), /larger than the limit/);
  t.end();
});

await t.test("startCluster takes a scenario's spellings and refuses others", async (t) => {
  t.equal(planOf({ topology: { linkDelayMs: "20ms" } }).topology.linkDelayMs, 20);
  t.equal(planOf({ switches: "two" }).topology.switches, "two");
  t.hasStrict(planOf({ sites: "two", level: "3" }).topology, { switches: "two", level: 3 });
  t.throws(() => planOf({ sites: "two", switches: "one" }), /differ/);
  t.throws(() => planOf({ seed: 0.5 }), /seed: must be a whole number/);
  const mistyped = { linkDelay: 20 };
  for (const options of [mistyped, { topology: mistyped }])
    t.throws(() => planOf(options as ClusterOptions), /"linkDelay"; did you mean "linkDelayMs"/);
});

await t.test("the JSON Schema accepts valid scenarios and rejects mistakes", (t) => {
  const validate = new Ajv({ strictTypes: false }).compile(
    JSON.parse(scenarioJsonSchema()) as object,
  );
  const isValid = (text: string): boolean => validate(parse(text, { merge: true }));
  const builtIn = scenarioNames().map((name) =>
    readFileSync(`chaos/scenarios/${name}.yaml`, "utf8"),
  );
  t.same(
    [MINIMAL, WITH_UNITS, ...builtIn].filter((text) => !isValid(text)),
    [],
  );
  const wrong = ["soon", "-1", "1, at: 1", "{from: 1}"].map((it) => MINIMAL.replace("100", it));
  t.same(["level: 2", ...wrong].filter(isValid), []);
  t.end();
});

await t.test("init writes a scenario that passes, and keeps existing files", async (t) => {
  const cwd = t.testdir({ ".git": {} });
  t.equal((await commandHere(cwd, "init")).status, 0);
  const run = await commandHere(cwd, "run", join(cwd, "scenarios"), "--bed", "sim", "--seed", "1");
  t.equal(run.status, 0, run.err);
  const workflow = join(cwd, ".github/workflows/chaos.yml");
  t.match(readFileSync(workflow, "utf8"), "faultline run ./scenarios ");
  writeFileSync(workflow, "mine");
  t.notMatch((await commandHere(cwd, "init")).out, "created");
  t.equal(readFileSync(workflow, "utf8"), "mine");
  t.match(await commandHere(cwd, "init", workflow), { status: 4, err: "not a directory" });
});

await t.test("a file for --system may name that system's nodes, links and options", async (t) => {
  const pause = (on: string): string => `steps: [{ atMs: 0, fault: pause-host, on: ${on} }]`;
  const folder = t.testdir({
    "node.yaml": `options: { electionMs: 700 }\n${pause("c")}`,
    "link.yaml": "steps: [{ atMs: 0, fault: blackhole-link, on: a>c/peer }]",
    "wrong.yaml": pause("z"),
    "quorum.yaml": `topology: { quorum: two }\n${pause("c")}`,
  });
  const load = (name: string, system?: string): Scenario =>
    loadScenario(join(folder, name), system);
  t.match(load("node.yaml", "etcd"), { system: "etcd", options: { electionMs: 700 } });
  t.equal(load("link.yaml", "etcd").system, "etcd");
  t.throws(() => load("link.yaml"), { message: /steps.0.on: there is no (link|process)/ });
  t.throws(() => load("wrong.yaml", "etcd"), { message: /yaml:1:.*"z": use a, b, c,/ });
  t.throws(() => load("quorum.yaml", "etcd"), { message: /etcd does not support quorum/ });
});

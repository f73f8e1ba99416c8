/**
 * Every run setting has a flag, and survives from the command line into the replay command, which a
 * run prints so that the user can repeat it.
 */
import { join } from "node:path";
import { Command } from "@commander-js/extra-typings";
import t from "tap";
import { settingOptions } from "../../../chaos/cli/shared/setting-options.ts";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { type RunSettings, SETTINGS, type Setting } from "../../../chaos/plan/settings.ts";
import { prepareRuns, replayCommand } from "../../../chaos/uses/ci/scenario-runs.ts";

const place = { cwd: ".", env: {}, signal: new AbortController().signal };
const ASKED = { name: "level2/kill-active", out: "", commit: "" };
const PLAN = prepareRuns({ ...ASKED, bed: "sim" }, place).planFor(7);
/** A setting is tried with each of these that it accepts, so a new one needs no entry here. */
const TEXTS = ["sim", "3", "64", "1.5s", "99.9%", "a=b=c d", "it's two words"];

function parse(words: readonly string[]): RunSettings & { seed?: string; plan?: string } {
  const command = new Command().argument("<scenario>").option("--seed <n>").option("--plan <file>");
  for (const option of settingOptions()) command.addOption(option);
  command.exitOverride().configureOutput({ writeErr: () => undefined });
  return command.parse(words, { from: "user" }).opts();
}

function parsedOrNull(flag: string, text: string): RunSettings | null {
  try {
    return parse([ASKED.name, flag, text]);
  } catch {
    return null;
  }
}

/** Builds the replay command, splits it as a shell would, and returns the parsed options. */
function replayed(settings: RunSettings & { plan?: string }, plan = PLAN): object {
  const line = replayCommand({ ...ASKED, ...settings }, plan, "/p/runs/7", "/p").replace(
    /^.*? run /,
    "",
  );
  const words = (line.match(/(?:'[^']*'|\\'|[^' ])+/g) ?? []).map((word) =>
    word.replace(/'([^']*)'|\\(')/g, "$1$2"),
  );
  return parse(words);
}

await t.test("files in the project are named as the user would type them", async (t) => {
  const files = {
    workload: "/p/load.mjs",
    guest: "/elsewhere/app.mjs",
    system: "/p/a.yml,/p/b.yml",
  };
  t.has(replayed(files), { ...files, workload: "./load.mjs", system: "./a.yml,./b.yml" });
});

for (const [name, { flag, load, gate }] of Object.entries<Setting>(SETTINGS)) {
  const given = TEXTS.flatMap((text) => parsedOrNull(flag.replace(/ .*/, ""), text) ?? []);

  await t.test(`${flag} is in the replay command`, async (t) => {
    t.not(given.length, 0, "it accepts one of the texts");
    for (const settings of given) {
      t.strictSame(Object.keys(settings), [name]);
      t.strictSame(replayed(settings), { seed: "7", bed: "sim", ...settings });
    }
    if (gate === undefined && (load === undefined || load === "options")) return;
    const [settings = {}] = given;
    const [value] = Object.values(settings);
    for (const scenario of [ASKED.name, "swarm/calm"]) {
      const plan = prepareRuns({ ...ASKED, ...settings, name: scenario, bed: "sim" }, place);
      const { gates, workload } = plan.planFor(7);
      t.has({ ...gates, ...workload.spec }, { [gate ?? String(load)]: value }, `in ${scenario}`);
    }
  });
}

await t.test("a repeated option keeps every value", async (t) => {
  const settings = parse([ASKED.name, "--option", "a=1", "--option", "b=2"]);
  t.has(replayed(settings), { option: { a: "1", b: "2" } });
});

await t.test("a stored plan is replayed with only what it cannot supply", async (t) => {
  const beside = { system: "/my/adapter.mjs", workload: "/my/load.mjs", hostCommand: ["sh", "x"] };
  const held = { rate: 50, option: { a: "1" }, maxDowntime: 5, level: 3 } as const;
  const stored = { seed: "7", bed: "local", plan: "runs/7/plan.json" };
  const real = { ...PLAN, bed: "local" } as const;
  t.strictSame(replayed({ ...beside, ...held }, real), { ...stored, ...beside });
  t.strictSame(replayed({ workload: "register" }, real), stored);
  t.strictSame(replayed({ plan: "edited.json" }), { ...stored, bed: "sim" });
});

await t.test("--rate takes the units that `limits` takes", async (t) => {
  for (const text of ["50", "50/s", "50 rps", "3000/min", "0.05k", "50 requests per second"])
    t.same(parsedOrNull("--rate", text), { rate: 50 }, text);
  t.same(parsedOrNull("--rate", "30/min"), { rate: 0.5 });
  for (const text of ["fast", "50 MB/s", "0 rps", "3/min", "11k", "50 per fortnight"])
    t.equal(parsedOrNull("--rate", text), null, text);
});

await t.test("a scenario's volume is checked against the guest of --guest", async (t) => {
  const steps = "steps: [{ atMs: 0, fault: kill-host, on: active }]";
  const cwd = t.testdir({ "large.yaml": `topology: { volumeBlocks: 1048576 }\n${steps}` });
  const load = (guest?: string) =>
    loadScenario(join(cwd, "large.yaml"), undefined, undefined, guest);
  t.match(load("postgres"), { guest: "postgres", topology: { volumeBlocks: 1_048_576 } });
  for (const guest of [undefined, "sqlite"])
    t.throws(() => load(guest), /volumeBlocks must be at most/, guest ?? "default");
});

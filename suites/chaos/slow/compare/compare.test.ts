/**
 * `faultline compare` runs the same fault on several systems and reports them side by side. Also
 * tests that commands refuse what a system does not support, and how expected violations are
 * checked.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { expectingViolation } from "../../../../chaos/run/verdict/pipeline.ts";
import { allScenarios } from "../../../../chaos/uses/ci/select.ts";
import { readVerdict } from "../../../../harness/record/verdict-file.ts";
import {
  type SystemComparison,
  sampleOf,
  tableOf,
} from "../../../../reports/compare/comparison.ts";
import { renderCompareChart, renderComparePage } from "../../../../reports/compare/page.ts";
import { renderCompareMarkdown } from "../../../../reports/compare/text.ts";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";
import { commandHere } from "../../cli/here.ts";

t.setTimeout(HUNG_AFTER_MS);
const step = (fault: string): string => `steps: [{ atMs: 0, fault: ${fault}, on: active }]\n`;
const cwd = t.testdir({
  "disk.yaml": `system: etcd\n${step("rot-disk")}`,
  "check.yaml": `checks: [one-runner]\n${step("kill-host")}`,
  "lease.yaml": `system: etcd\ntopology: { lease: 900 }\n${step("kill-host")}`,
  "code.yaml": `system: ./throws.mjs\n${step("kill-host")}`,
  "throws.mjs": 'throw new Error("executed");',
  "empty.mjs": "",
  "typo.mjs": 'export default { name: "x", nodes: ["a", "b"], port: 7500, open() {} };',
});

await t.test("compare runs the systems in turns and reports their records", async (t) => {
  const { status, out, err } = await commandHere(
    cwd,
    ..."compare level2 level3 --bed sim --runs 2".split(" "),
  );
  t.equal(status, 0, err);
  t.same(err.match(/level\d, seed \d/g), [
    "level2, seed 1",
    "level3, seed 1",
    "level2, seed 2",
    "level3, seed 2",
  ]);
  t.match(out, /level2 \(Faultline .*\): heartbeat \d+ ms/);
  t.same(
    out.split("\n").filter((line) => line.length > 80),
    [],
  );
  const comparison = JSON.parse(
    readFileSync(join(cwd, ".faultline/compare/latest/compare.json"), "utf8"),
  ) as SystemComparison;
  const [system] = comparison.systems;
  const sample = system?.samples[0];
  if (system === undefined || sample === undefined) throw new Error("no run was reported");
  const run = readVerdict(join(sample.record, "verdict.json"));
  t.hasStrict(sample, {
    downtimeMs: run.recovery[0]?.interruptionMs,
    lostWrites: 0,
    writeP50Ms: run.calmWriteMs?.p50,
  });

  const recovery = run.recovery.map((it) => ({ ...it, interruptionMs: null, measuredMs: null }));
  const samples = [
    { ...sample, downtimeMs: 10 },
    { ...sample, downtimeMs: 20 },
    sampleOf({ ...run, recovery }, ""),
    sampleOf({ ...run, checks: [{ name: "faults", verdict: "unknown", why: "missed" }] }, ""),
  ];
  const odd = { ...comparison, systems: [{ ...system, name: "<img>", notes: ["<img>"], samples }] };
  t.equal(
    tableOf(odd)[1]?.[2],
    "20 (10 to no end) n=3",
    "an outage counts, a missed fault does not",
  );
  const checks = (["unknown", "fail"] as const).map((verdict) => ({
    name: verdict,
    verdict,
    why: "x",
  }));
  t.same(sampleOf({ ...run, checks }, "").problems, ["fail: x", "unknown: x"]);
  const even = {
    ...comparison,
    forMs: 500,
    systems: [{ ...system, samples: samples.slice(0, 2) }],
  };
  t.equal(tableOf(even)[1]?.[2], "15 (10 to 20)");
  t.match(renderCompareMarkdown(even), "of active for 500 ms");
  for (const render of [renderComparePage, renderCompareChart, renderCompareMarkdown]) {
    t.notMatch(render(odd), /<img>|NaN/, render.name);
  }
});

await t.test("what a system cannot do is refused by name before anything starts", async (t) => {
  for (const [words, message] of Object.entries({
    "run disk.yaml": /disk.yaml:2:.*etcd does not support rot-disk/,
    "run check.yaml --system etcd": /etcd does not support the check one-runner/,
    "run lease.yaml": /etcd does not support lease/,
    "run code.yaml": /must be given with --system/,
    "run level2/drain --system etcd": /etcd does not support drain/,
    "run etcd/kill-leader --system postgres": /written for etcd/,
    "run etcd/kill-leader --bed sim": /does not run in bed sim/,
    "run etcd/kill-leader --level 3": /a system without protection levels/,
    "run etcd/kill-leader --option read=x": /did you mean.*reads/i,
    "run etcd/kill-leader --option electionMs=soon": /electionMs/,
    "run any --system zookeeper": /no system "zookeeper"/,
    "run any --system ./missing.mjs": /no such adapter file/,
    "run any --system ./throws.mjs": /cannot be imported: Error: executed/,
    "run any --system ./empty.mjs": /no default export/,
    "run any --system ./typo.mjs": /ports is missing; port is an unknown field/,
    "limits --system postgres --level 3": /postgres does not support --level/,
    "limits --level 1": /Level 1 has no second site/,
    "limits --system postgres --bed sim": /postgres does not run in bed sim/,
    "compare level2 etcd --fault rot-disk": /etcd does not support rot-disk/,
    "compare level2 --fault restart-host": /--for\b/,
    "compare level2 level2": /named twice/,
    "compare postgress": /did you mean.*postgres/i,
    "compare level2 --option electionMs=5": /names none of the compared systems/,
  })) {
    t.match(await commandHere(cwd, ...words.split(" ")), { status: 4, err: message }, words);
  }
  t.match(await commandHere(cwd, "compare", "level2", "etcd"), {
    status: 3,
    err: /^error.*etcd is not on PATH/,
  });
});

await t.test("--all needs no external server unless it is named", async (t) => {
  t.notOk(allScenarios(undefined).includes("etcd/kill-leader"));
  t.ok(allScenarios("etcd").includes("etcd/kill-leader"));
});

await t.test("an expected violation must occur, and excuses no other check", async (t) => {
  const verdictsOf = (name: string): string[] =>
    (["pass", "fail", "unknown"] as const).map(
      (verdict) => expectingViolation({ name, verdict, why: "" }, ["durability"]).verdict,
    );
  t.same(verdictsOf("durability"), ["fail", "pass", "unknown"]);
  t.same(verdictsOf("linearizability"), ["pass", "fail", "unknown"]);
});

/**
 * A run of release f1906709 still opens. It is the output of
 * `run level2/kill-active --bed sim --seed 1 --workload probe`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const run = unpacked("f1906709/run");
const RUN = ["run", "level2/kill-active", "--bed", "sim", "--seed", "1"];

await t.test("the run re-checks to the same verdict and figures", async (t) => {
  const { verdict, recovery, operations, lost, divergence, availability } = JSON.parse(
    String(run["verdict.json"]),
  ) as VerdictDocument;
  const { status, out, err } = await commandHere(t.testdir(run), "check", ".", "--json");
  t.equal(status, 0, err);
  t.hasStrict(JSON.parse(out), { verdict, recovery, operations, lost, divergence, availability });
});

await t.test("report and trace show the run", async (t) => {
  const dir = t.testdir(run);
  t.match(await commandHere(dir, "report", ".", "--output", "run.html"), { status: 0 });
  t.match(readFileSync(join(dir, "run.html"), "utf8"), />197 ms<\/dd><dd>± 10 ms/);
  t.match(await commandHere(dir, "trace", "."), { status: 0, out: /kill-host/ });
});

await t.test("its summary serves as a baseline", async (t) => {
  const dir = t.testdir({ last: run });
  const flags = ["--workload", "probe", "--baseline", "last/summary.json", "--out", "now"];
  t.match(await commandHere(dir, ...RUN, ...flags), { status: 0 });
  t.match(JSON.parse(readFileSync(join(dir, "now/summary.json"), "utf8")), {
    baseline: { commit: /^f1906709/, compared: [/kill-active/], regressions: { length: 0 } },
  });
});

/**
 * What release 65bed451 wrote in bed `sim` still opens whole: `run level2/kill-active --workload
 * probe` for seed 1 and for `--seeds 1..2 --max-downtime 2s`, and `limits --rtt 0,5ms --level 2
 * --with-dr`, with that release's `limits.json`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const run = unpacked("65bed451/run");

await t.test("the run re-checks to the same verdict and figures", async (t) => {
  const {
    schema: _,
    checks: _worded,
    ...stored
  } = JSON.parse(String(run["verdict.json"])) as Record<string, unknown>;
  const { status, out, err } = await commandHere(t.testdir(run), "check", ".", "--json");
  t.equal(status, 0, err);
  t.hasStrict(JSON.parse(out), { ...stored, stored: { isSame: true } });
});

await t.test("the summary serves as a baseline", async (t) => {
  const dir = t.testdir({ last: unpacked("65bed451/seeds") });
  const flags = ["--bed", "sim", "--seeds", "1..2", "--workload", "probe", "--out", "now"];
  const baseline = ["--baseline", "last/summary.json"];
  t.match(await commandHere(dir, "run", "level2/kill-active", ...flags, ...baseline), {
    status: 0,
  });
  t.match(JSON.parse(readFileSync(join(dir, "now/summary.json"), "utf8")), {
    baseline: { commit: /^65bed451/, compared: [/kill-active/], regressions: { length: 0 } },
  });
});

await t.test("the sweep gives the released answer and curves", async (t) => {
  const { "limits.json": printed, ...sweep } = unpacked("65bed451/sweep");
  const { status, out } = await commandHere(t.testdir(sweep), "limits", "--from", ".", "--json");
  const { answer, curves, dr } = JSON.parse(String(printed)) as Record<string, unknown>;
  t.equal(status, 2, "the row for 5 ms depends on the flush time");
  const reworded = String(answer).replace(/passes up to (.*), so its .*/, "reaches at least $1.");
  t.hasStrict(JSON.parse(out), { answer: reworded, curves, dr });
});

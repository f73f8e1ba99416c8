/**
 * The stored runs and the baseline of release 86958241 still work. For a user's compose file,
 * Faultline prints a table in which each cell is one fault on one service.
 *
 * The fixture `run` is the output of `run level3/kill-active --bed sim --seed 1 --workload probe`.
 * `shop` holds a compose project, its `.http` request file and the summary of `run restart/db
 * restart/shop`. `cell` is the second of those runs.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { compareWithBaseline } from "../../chaos/uses/ci/baseline.ts";
import { readIntactSummary } from "../../chaos/uses/ci/summary-file.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

for (const [folder, fault] of [
  ["run", "kill-host"],
  ["cell", "stop-host"],
] as const) {
  await t.test(`the stored ${folder} re-checks to the same figures, and is shown`, async (t) => {
    const files = unpacked(`86958241/${folder}`);
    const dir = t.testdir(files);
    const { verdict, recovery, operations, lost, divergence, availability } = JSON.parse(
      String(files["verdict.json"]),
    ) as VerdictDocument;
    const { status, out, err } = await commandHere(dir, "check", ".", "--json");
    t.equal(status, 0, err);
    // That release withheld the cell's downtime, only because its requests were 200 ms apart.
    const measured = recovery.map((entry) => ({ ...entry, interruptionMs: entry.measuredMs }));
    const figures = { verdict, recovery: measured, operations, lost, divergence, availability };
    t.hasStrict(JSON.parse(out), figures);
    t.match(await commandHere(dir, "report", ".", "--output", "run.html"), { status: 0 });
    t.match(readFileSync(join(dir, "run.html"), "utf8"), fault);
    t.match(await commandHere(dir, "trace", "."), { status: 0, out: new RegExp(fault) });
  });
}

await t.test("the table's summary serves as a baseline, and shows a slower cell", async (t) => {
  const baseline = readIntactSummary(join(t.testdir(unpacked("86958241/shop")), "baseline.json"));
  t.match(await compareWithBaseline(baseline.runs, baseline), {
    compared: ["restart/db", "restart/shop"],
    regressions: { length: 0 },
  });
  const slower = baseline.runs.slice(0, 1).map(({ verdict, ...run }) => {
    const recovery = verdict.recovery.map((entry) => ({ ...entry, interruptionMs: 30_000 }));
    return { ...run, verdict: { ...verdict, recovery } };
  });
  t.match(await compareWithBaseline(slower, baseline), {
    regressions: [{ scenario: "restart/db", why: /downtime rose/ }],
  });
  const later = slower.map((run) => ({
    ...run,
    verdict: { ...run.verdict, scenario: "power/db" },
  }));
  t.match(
    await compareWithBaseline(later, baseline),
    { unmatched: ["power/db"], regressions: { length: 0 } },
    "a cell that the release did not have is new",
  );
});

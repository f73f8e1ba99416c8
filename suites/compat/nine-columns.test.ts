/**
 * A compose file's table that release cffc5150 stored still opens whole. `table` is the summary of
 * one cell in each column, on the project in `86958241/shop`. `replace` and `full` are two of its
 * runs. Only the project's path was changed, and the release's code then wrote the summary again.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { compareWithBaseline } from "../../chaos/uses/ci/baseline.ts";
import { readIntactSummary } from "../../chaos/uses/ci/summary-file.ts";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { renderSummary } from "../../reports/text/results.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const SCREEN = { width: 80, colour: false, isTty: false, program: "faultline" };
const table = unpacked("cffc5150/table");

await t.test("the summary is intact, and serves as a baseline", async (t) => {
  const summary = readIntactSummary(join(t.testdir(table), "summary.json"));
  t.match(await compareWithBaseline(summary.runs, summary), {
    compared: { length: 9 },
    regressions: { length: 0 },
  });
});

await t.test("the table is printed with its nine columns and their downtimes", async (t) => {
  const summary = readIntactSummary(join(t.testdir(table), "summary.json"));
  const out = renderSummary(summary, SCREEN);
  t.match(out, /restart +crash +freeze +cut +delay.*replace +reboot +power +full/s);
  t.match(out, /1\.4 s +1\.2 s +3\.3 s +3\.8 s +286 ms/);
  t.match(out, /16\.0 s +1\.6 s +11\.2 s/);
  t.match(out, "db crashed with status 1, and recovered");
});

for (const [column, fault] of [
  ["replace", "replace-host"],
  ["full", "break-disk"],
] as const) {
  await t.test(`${column}/db re-checks to the same figures, and is shown`, async (t) => {
    const files = unpacked(`cffc5150/${column}`);
    const dir = t.testdir(files);
    const { verdict, recovery, operations, lost, availability } = JSON.parse(
      String(files["verdict.json"]),
    ) as VerdictDocument;
    const { status, out, err } = await commandHere(dir, "check", ".", "--json");
    t.equal(status, 0, err);
    t.hasStrict(JSON.parse(out), { verdict, recovery, operations, lost, availability });
    t.match(await commandHere(dir, "report", ".", "--output", "run.html"), { status: 0 });
    t.match(readFileSync(join(dir, "run.html"), "utf8"), fault);
  });
}

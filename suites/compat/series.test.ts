/**
 * A run continues the series that release a8640db0 began, the first to store a run's conditions.
 * The fixture has the summary and the history entry of `RUN`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "./fixtures.ts";

const RUN = "run level2/kill-active --bed sim --seed 1 --workload short";

await t.test("a slower boot is a regression in the stored series", async (t) => {
  const { "summary.json": summary = "", ...history } = unpacked("a8640db0/series");
  const cwd = t.testdir({ "base.json": summary, history });
  const faultline = (line: string) => commandHere(cwd, ...line.split(" "));
  const same = await faultline(
    `${RUN} --baseline base.json --reporter history:history/build-2.json`,
  );
  t.has(same, { status: 0 });
  const slower = await faultline(`${RUN} --baseline base.json --boot-ms 500`);
  t.match(slower, { status: 1, out: /downtime\s+rose/ });

  const report = await faultline("report history --output history.html");
  t.has(report, { status: 0 });
  t.notMatch(report.err, /conditions/);
  t.match(readFileSync(join(cwd, "history.html"), "utf8"), "2 builds");
});

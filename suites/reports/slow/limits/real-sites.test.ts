/** Tests what the reports of `faultline limits --ssh` say about the user's own sites. */
import t from "tap";
import { findingsOf } from "../../../../chaos/uses/distance/decision/findings.ts";
import { objectivesOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { warningsOf } from "../../../../reports/limits/warnings.ts";
import { point, sweepOf } from "./support.ts";

await t.test("an unplanned outage gets a warning, even if the pair survived it", async (t) => {
  const warningsWith = (outages: string[]): string => {
    const sweep = sweepOf([point(6, { outages })], { bed: "ssh", rttsMs: [5] });
    return warningsOf(findingsOf(sweep, objectivesOf(["write p50 < 50ms"]))).join("\n");
  };
  t.match(warningsWith(["Unplanned outage: 600 ms."]), /^Level 2 .*: Unplanned outage: 600 ms/m);
  t.notMatch(warningsWith([]), /outage/);
});

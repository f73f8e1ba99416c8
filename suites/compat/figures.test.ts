/** An experiment and an incident of release bbc9cac5, which did not count losses, open whole. */
import t from "tap";
import { readIncidents } from "../../harness/record/incidents.ts";
import type { RunSummary } from "../../reports/ci/summary.ts";
import { incidentFacts } from "../../reports/model/incidents.ts";
import { renderSummary } from "../../reports/text/results.ts";
import { unpacked } from "./fixtures.ts";

const files = unpacked("bbc9cac5/figures");

await t.test("the experiment gains the latency under its fault", async (t) => {
  const summary = JSON.parse(String(files["summary.json"])) as RunSummary;
  const text = renderSummary(summary, { width: 80, colour: false, isTty: false });
  t.match(text, /^100ms +1\/1 +250 +208$/m);
  t.notMatch(text, "losses");
});

await t.test("the incident keeps its time to redundancy", async (t) => {
  const facts = readIncidents(t.testdir(files)).incidents.flatMap(incidentFacts);
  t.match(facts.at(-1), { label: "redundancy", value: /^after [\d,]+ ms$/ });
});

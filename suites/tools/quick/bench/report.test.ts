/**
 * The benchmark writes its results into marked sections of the documentation. Only the selected
 * rows of each group of measurements go there, without their targets, and never from uncommitted
 * code.
 */
import { readFileSync } from "node:fs";
import t from "tap";
import { PUBLISHED } from "../../bench/published.ts";
import { renderFigures, renderGroup } from "../../bench/report.ts";
import { fact, unmeasured } from "../../bench/row.ts";
import { readSection, withSection, writeSection } from "../../bench/section.ts";

const rows = [fact("downtime", "300 ms", { target: "≤ 250", isMet: false }), fact("CPU", "80 %")];
const group = { title: "Kills", rows, seconds: 1, loadBefore: 0, loadAfter: 0 };

await t.test("targets and unselected rows go to the terminal only", (t) => {
  t.match(renderGroup(group, "At abc."), /300 ms \| ≤ 250 \| \*\*missed.*CPU/s);
  t.equal(
    renderFigures(group, "At abc.", { rows: /^downtime/ }),
    "### Kills\n\n| Measurement | Result |\n|---|---|\n| downtime | 300 ms |\n\nAt abc.",
  );
  const failed = { title: "Kills", rows: [unmeasured("group kills", "no proxy")] };
  t.equal(renderFigures(failed, "At abc.", { rows: /^downtime/ }), null);
  t.end();
});

await t.test("an empty section is filled in place", (t) => {
  t.equal(
    withSection("a\n<!-- begin x -->\n<!-- end x -->\nb", "x", "$& 1"),
    "a\n<!-- begin x -->\n$& 1\n<!-- end x -->\nb",
  );
  t.end();
});

await t.test("a section from uncommitted code is not written", (t) => {
  const before = readSection("headline");
  const written = t.capture(process.stderr, "write");
  writeSection("headline", `${before} at 0123abc-dirty`);
  t.match(written.args(), [[/is unchanged, because the code is not committed/]]);
  t.equal(readSection("headline"), before);
  t.end();
});

await t.test("every published group has figures, on a page without targets", (t) => {
  for (const name of Object.keys(PUBLISHED)) t.not(readSection(name), "", name);
  t.notMatch(readFileSync("docs/internals/measurements.md", "utf8"), /-dirty|\| Target \|/);
  t.end();
});

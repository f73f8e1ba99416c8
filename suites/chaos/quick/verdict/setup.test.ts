/** A record's setup.json is used only if it is whole, and belongs to the record's plan. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { setupOf } from "../../../../chaos/run/judge-run.ts";
import { planIn, recheckRun } from "../../../../chaos/run/recheck.ts";
import { readPinned, verdictOf } from "./pinned-record.ts";

const folder = t.testdir();
await verdictOf(readPinned("failover"), ["empty-read-back"], folder);
const setup = setupOf(planIn(join(folder, "plan.json"), folder));

function verdictWith(text: string): string {
  writeFileSync(join(folder, "setup.json"), text);
  return recheckRun(folder, folder).verdict;
}

await t.test("the stored setup decides, unless it is another plan's", async (t) => {
  t.equal(verdictWith(JSON.stringify(setup)), "fail");
  const withoutData = { ...setup, data: "none" };
  verdictWith(JSON.stringify(withoutData));
  t.match(recheckRun(folder, folder).notJudged, [
    { name: "linearizability" },
    { name: "durability" },
  ]);
  verdictWith(JSON.stringify({ ...withoutData, planDigest: "other" }));
  t.match(
    recheckRun(folder, folder).checks.find(({ name }) => name === "durability"),
    { verdict: "fail" },
  );
});

await t.test("a damaged one is refused with its remedy", async (t) => {
  const withoutVms = { ...setup, topology: { ...setup.topology, vms: [] } };
  for (const text of ["", "[]", JSON.stringify(setup).slice(0, 50), JSON.stringify(withoutVms)])
    t.throws(() => verdictWith(text), { code: "BAD_RECORD", hint: /Delete that file/ });
});

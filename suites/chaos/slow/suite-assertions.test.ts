/** A failed assertion of a user's suite fails its own run, in every later report too. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { recheckRun } from "../../../chaos/run/recheck.ts";
import { readBaseline } from "../../../chaos/uses/ci/summary-file.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { userProject } from "../../support/user-project.ts";
import { commandHere } from "../cli/here.ts";

t.setTimeout(HUNG_AFTER_MS);

const SUITE = `import { startCluster } from "faultline";
import t from "tap";
t.setTimeout(${HUNG_AFTER_MS});
for (const [name, missing] of [["orders #1", []], ["orders #1 and #2", ["<order 2>"]]]) {
  await t.test(name, async (t) => {
    const cluster = await startCluster({ bed: "sim", seed: 1 });
    await cluster.load("short");
    await cluster.inject({ fault: "kill-host", on: "active" });
    await cluster.finish("served");
    t.same(missing, [], "every order is stored");
  });
}`;

await t.test("two unnamed clusters, and a file that throws at import", async (t) => {
  const { cwd, write, faultline } = userProject(t);
  write("suites/orders.test.mjs", SUITE);
  write("suites/broken.test.mjs", 'throw new Error("no service");');
  const ended = await faultline(
    "suite ./suites --out all/suite --reporter html --reporter history",
  );
  t.match(ended, {
    status: 1,
    out: /Records:\n {2}PASS.*\n {2}FAIL[\s\S]*\nFAIL {2}1 passed, 2 failed/,
  });
  const read = (path: string): string => readFileSync(join(cwd, path), "utf8");
  t.match(JSON.parse(read("all/suite/history.json")), {
    points: [
      { scenario: /^suite: orders #1$/, verdict: "pass" },
      { scenario: "suite: orders #1 and #2", verdict: "fail" },
    ],
  });
  await commandHere(cwd, "report", "all", "--output", "later.html");
  for (const page of ["all/suite/report.html", "later.html"].map(read)) {
    t.ok(page.includes("1 of 2 runs failed and 1 test failed outside the runs"));
    t.ok(/class="lines">[^<]*\n[^<]*&#60;order 2/.test(page), "the diff keeps its lines");
    t.notOk(page.includes("s own checks"));
  }
  const { record = "" } = readBaseline("all/suite", cwd).runs[1] ?? {};
  t.match(recheckRun(record, record), { verdict: "fail", stored: { isSame: true } });
});

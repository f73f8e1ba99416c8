/**
 * Runs the quick columns of a compose file's service table, in which a cell is one fault on one service. A correct
 * sample shop must pass every cell, and one that replies before it stores must lose orders.
 */
import t from "tap";
import { skipWithoutDocker as skip } from "../../support/docker.ts";
import { runShopTable } from "../../support/shop-table.ts";

const options = { skip, timeout: 900_000 };
t.setTimeout(2 * options.timeout);

await t.test("a correct shop passes every cell", options, async (t) => {
  const { summary, stdout } = await runShopTable(2, false);
  t.match(summary, { verdict: "pass", counts: { pass: 10 } }, stdout);
});

await t.test("a shop that replies before it stores loses orders", options, async (t) => {
  // The shop has no queue. long/stacks/your-application.test.ts waits for one as by default.
  const { summary, stdout } = await runShopTable(2, true, "--workload-option", "drainMs=3s");
  t.equal(summary.verdict, "fail");
  t.match(stdout, /^FAIL {2}\w+\/store1: [\d,]+ acknowledged writes lost/);
});

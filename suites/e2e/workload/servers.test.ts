/**
 * `--workload` with a user's module, a URL, a `.http` file and the built-in `bank`, on real
 * processes, from a folder outside the checkout.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { fileOf, Shop } from "../../harness/workload/requests/shop.ts";
import { exampleIn } from "../../support/guide.ts";
import { BIN, needs, nodeIn, problemsOf, runIn, userProject } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";
import { inProject } from "../../support/stacks.ts";

t.setTimeout(300_000);
// These runs mostly wait for timeouts, and none of their times is asserted.
t.jobs = 2;

const COUNTER = exampleIn("extending", 'name: "counter"');
const LATEST = ".faultline/runs/latest";
const BANK = "any/kill-primary --system postgres --workload bank";
/** Ten digits and two letters are valid base64. */
const ETCD_REQUESTS = `### write
POST http://cluster/v3/kv/put

{"key": "{{id}}AA", "value": "AAAA"}

### read
POST http://cluster/v3/kv/range

{"key": "{{id}}AA"}`;

await Promise.all([
  t.test(
    "the guide's workload runs against etcd and is in the report",
    needs("etcd"),
    async (t) => {
      const cwd = userProject(t);
      writeFileSync(join(cwd, "counter.mjs"), COUNTER);
      const flags = "--system etcd --workload ./counter.mjs --reporter html:report.html";
      t.same(problemsOf(await runIn(cwd, `any/kill-primary ${flags}`)), []);
      t.match(readFileSync(join(cwd, "report.html"), "utf8"), /\d+ reads in bounds/);
      t.match(await nodeIn(cwd, BIN, "check", LATEST), /counter/, "checking needs no code");
    },
  ),

  t.test("a TypeScript workload that prints runs on the pair", { timeout: 180_000 }, async (t) => {
    const cwd = userProject(t);
    const source = COUNTER.replace("const old =", 'console.log("a line"); const old: unknown =');
    writeFileSync(join(cwd, "counter.ts"), source);
    const run = await runIn(cwd, "any/kill-primary --workload ./counter.ts");
    t.same(problemsOf(run), []);
    t.ok(run.checks.some(({ name }) => name === "counter"));
  }),

  fullSizeTest("requests to a URL measure downtime and check no data", needs("etcd"), async (t) => {
    const flags = "--system etcd --workload http://cluster/health";
    const run = await runIn(userProject(t), `any/kill-primary ${flags}`);
    t.same(problemsOf(run), []);
    t.ok((run.recovery[0]?.measuredMs ?? 0) > 500, "an election takes a second");
    t.match(run.notJudged, [{ name: "linearizability" }, { name: "durability", why: /no data/ }]);
  }),

  t.test("a request file reads an adapter's writes back", needs("etcd"), async (t) => {
    const cwd = userProject(t);
    writeFileSync(join(cwd, "etcd.http"), ETCD_REQUESTS);
    const run = await runIn(cwd, "any/kill-primary --system etcd --workload ./etcd.http --rate 20");
    t.same(problemsOf(run), []);
    t.ok(run.checks.some(({ name }) => name === "durability"));
  }),

  fullSizeTest("a request file is validated on the pair too", { timeout: 180_000 }, async (t) => {
    const cwd = userProject(t);
    const file = fileOf("/orders/{{write.response.body.$.none}}");
    const host = `127.0.0.1:${await new Shop().listen(t)}`;
    writeFileSync(join(cwd, "a.http"), file.replaceAll("cluster", host));
    const { status, out } = await inProject(cwd, "run any/kill-primary --workload ./a.http");
    t.match({ status, out }, { status: 4, out: /BAD_REQUESTS +a.http:8: [\s\S]*{"number":0}/ });
  }),

  fullSizeTest(
    "PostgreSQL keeps the bank's total only if serializable",
    needs("postgres"),
    async (t) => {
      t.same(problemsOf(await runIn(userProject(t), BANK)), []);
      const weak = await runIn(
        userProject(t),
        `${BANK} --workload-option isolation=read-committed`,
      );
      t.match(problemsOf(weak), [{ name: "bank", verdict: "fail" }]);
    },
  ),
]);

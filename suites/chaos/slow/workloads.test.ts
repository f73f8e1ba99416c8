/** Built-in workloads, users' files and the load settings, through the command line in `sim`. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { allOperationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { exampleIn } from "../../support/guide.ts";
import { commandHere } from "../cli/here.ts";

const COUNTER = exampleIn("extending", 'name: "counter"');
const LATEST = ".faultline/runs/latest";
const KILL = "beds: [sim]\ncalmMs: 300\nsteps: [{atMs: 0, fault: kill-host, on: active}]\n";
const RUN = ["run", "./kill.yaml", "--seed", "1"];

const operationsIn = (dir: string) =>
  allOperationsOf(readHistory(join(dir, LATEST, "history.ndjson")).lines);

await t.test("the guide's workload passes, repeats exactly and is in the report", async (t) => {
  t.ok(COUNTER.split("\n").length < 80);
  const dir = t.testdir({ "kill.yaml": KILL, "counter.mjs": COUNTER });
  const flag = ["--workload", "./counter.mjs"];
  t.match(await commandHere(dir, ...RUN, ...flag, "--reporter", "html:r.html"), { status: 0 });
  t.match(readFileSync(join(dir, "r.html"), "utf8"), /\d+ reads in bounds/);
  t.match(await commandHere(dir, "replay", LATEST, ...flag), { status: 0 });
  t.match(await commandHere(dir, "check", LATEST), { status: 0, out: /counter/ });
});

await t.test("bank passes on SQLite, and its stored run can be checked", async (t) => {
  const dir = t.testdir({ "kill.yaml": `${KILL}guest: sqlite\nworkload: bank` });
  t.match(await commandHere(dir, ...RUN), { status: 0, out: /bank,\s+transfers/ });
  t.match(await commandHere(dir, "check", LATEST), { status: 0 });
});

await t.test("its checker fails a counter that loses updates, also in TypeScript", async (t) => {
  const racy = COUNTER.replace('client.cas("counter", old,', 'client.write("counter",')
    .replace("if (!isSet)", "if (isSet === false)")
    .replace("const old =", "const old: string | null =");
  const workload = join(t.testdir({ "racy.ts": racy }), "racy.ts");
  const cluster = await startCluster({ bed: "sim", seed: 1, workload, out: t.testdirName });
  await cluster.load();
  const verdict = await cluster.finish();
  const { checks, notJudged } = verdict;
  t.equal(figuresOf(verdict).lostWrites, null, "no lost probe write is not shown as no loss");
  t.match(
    notJudged?.find(({ name }) => name === "durability"),
    { why: /see the check counter/ },
  );
  t.match(
    checks.find(({ name }) => name === "counter"),
    { verdict: "fail", why: /read \d+, expected/ },
  );
});

await t.test("a workload that throws breaks the run, and does not fail the system", async (t) => {
  const throwing = COUNTER.replace("return Number(old)", "return missing");
  const dir = t.testdir({ "kill.yaml": KILL, "w.mjs": throwing });
  const { status, out } = await commandHere(dir, ...RUN, "--workload", "./w.mjs", "--json");
  t.equal(status, 3);
  t.match(out, /w\.mjs: invoke\(\) threw: missing is not defined/);
});

await t.test("register compares and sets, and a mismatch is no outage", async (t) => {
  const scenario = `${KILL}level: 3\nexpect: {unserved: 0}\nload: {rate: 200}\nworkload: register`;
  const dir = t.testdir({ "kill.yaml": scenario });
  t.match(await commandHere(dir, ...RUN), { status: 0 });
  const ends = operationsIn(dir).flatMap(({ f, end }) => (f === "cas" ? end.kind : []));
  t.same(new Set(ends), new Set(["ok", "fail"]));
});

await t.test(
  "an open loop keeps its rate through a hang, with the given sizes and timeout",
  async (t) => {
    const hang = KILL.replace("kill-host", "pause-host");
    const dir = t.testdir({
      "kill.yaml": `${hang}load: {rate: 10, valueBytes: 20000, timeoutMs: 5s}`,
    });
    const flags = ["--workload", "list", "--rate", "50", "--client-timeout", "100ms"];
    t.match(await commandHere(dir, ...RUN, ...flags), { status: 0 });
    const load = operationsIn(dir).filter(({ role }) => role === "load");
    const gaps = load.slice(1).map(({ invokedAt }, at) => invokedAt - (load[at]?.invokedAt ?? 0));
    t.same(new Set(gaps), new Set([20_000]));
    const sizes = load.flatMap(({ f, value }) => (f === "append" ? (value as string).length : []));
    t.same(new Set(sizes), new Set([20_000]));
    t.match(readFileSync(join(dir, LATEST, "history.ndjson"), "utf8"), /"TIMEOUT"/);
  },
);

await t.test("what cannot be honoured gets exit 4, and nothing starts", async (t) => {
  const module = (members: string): string => `export default { name: "w", ${members} };`;
  const reading = 'generator: () => ({ next: () => ({ f: "read", key: "k" }) })';
  const checkers = 'checkers: [{ name: "c", check() {} }]';
  const dir = t.testdir({
    "kill.yaml": KILL,
    "code.yaml": `${KILL}workload: ./own.mjs`,
    "none.mjs": module(""),
    "next.mjs": module("generator: () => ({})"),
    "value.mjs": module('generator: () => ({ next: () => ({ f: "write", key: "k", value: 1 }) })'),
    "unchecked.mjs": module(`${reading}, invoke() {}`),
    "checker.mjs": module(`${reading}, checkers: [{ name: "c" }]`),
    "taken.mjs": module(`${reading}, checkers: [{ name: "durability", check() {} }]`),
    "own.mjs": module(`${reading}, connect() {}, ${checkers}`),
    "syntax.ts": "export default {",
    "good.http": "GET http://cluster/",
    "blank.http": "\ufeff# A comment\r\nGET http://cluster/{{FILL_IN}}",
  });
  for (const [flags, message] of [
    ["./none.mjs", /none\.mjs: generator is missing/],
    ["./next.mjs", /next\.mjs: generator\(\) must return an object with a function next/],
    ["./value.mjs", /value of a write must be a string, got 1/],
    ["./unchecked.mjs", /checkers is missing/],
    ["./checker.mjs", /checkers\.0\.check is missing/],
    ["./taken.mjs", /already a checker named durability/],
    ["./syntax.ts", /syntax\.ts:\d+: cannot be imported/],
    ["./absent.mjs", /no such workload file/],
    ["./own.mjs", /opens real connections/],
    ["http://127.0.0.1:9/", /opens real connections/],
    ["./good.http", /opens real connections/],
    ["./good.http --workload-option drainMs=soon", /drainMs: must be/],
    ["./blank.http", /blank\.http:2: {{FILL_IN}} is not defined/],
    ["./absent.http", /cannot read .*absent\.http/],
    ["ftp://127.0.0.1/", /must be http or https/],
    ["bank", /needs sql, which the guest kv does not offer/],
    ["bank --guest sqlite --workload-option isolation=none", /isolation: must be/],
    ["list --workload-option a=b", /a: unknown field/],
    ["probe --value-bytes 200", /writes no values/],
    ["list --rate 0", /from 0.1 to 10000/],
    ["probe --rate 0.1", /needs a rate of at least 1/],
    ["lst", /no workload "lst"/],
  ] as const) {
    const { status, err } = await commandHere(dir, ...RUN, "--workload", ...flags.split(" "));
    t.match({ status, err: err.replaceAll(/\s+/g, " ") }, { status: 4, err: message }, flags);
  }
  const heavy = "run ./long.yaml --workload reference --rate 10000 --value-bytes 32768";
  writeFileSync(join(dir, "long.yaml"), KILL.replace("calmMs: 300", "calmMs: 60s"));
  t.match(await commandHere(dir, ...heavy.split(" ")), { status: 4, err: /needs about \d+ MiB/ });
  t.match(await commandHere(dir, "run", "./code.yaml"), { status: 4, err: /workload: must be/ });
  t.throws(() => readFileSync(join(dir, LATEST, "plan.json")));
});

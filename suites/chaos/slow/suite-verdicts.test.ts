/** `faultline suite` tells a failure from a run that proved nothing, and names what hung. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { readIntactSummary } from "../../../chaos/uses/ci/summary-file.ts";
import { HUNG_AFTER_MS } from "../../support/hung.ts";
import { userProject } from "../../support/user-project.ts";

t.setTimeout(HUNG_AFTER_MS);

const HEAD = `import { appendFileSync } from "node:fs";
import { assertGates, startCluster } from "faultline";
import t from "tap";
t.setTimeout(${HUNG_AFTER_MS});
async function after(step, options) {
  const cluster = await startCluster({ bed: "sim", seed: 1, ...options });
  await cluster.load("short");
  await cluster.inject(step);
  return cluster.finish("served");
}
const KILL = { fault: "kill-host", on: "active" };
`;

const UNDECIDED = `${HEAD}
await t.test("starved", async () => {
  const result = await after(KILL);
  const event = { at: 99e6, source: "harness", what: "starved", why: "no CPU time" };
  appendFileSync(result.folder + "/events.ndjson", JSON.stringify(event) + "\\n");
  assertGates(result, { maxDowntimeMs: 20 });
});
await t.test("unread", async (t) => {
  const cluster = await startCluster({ bed: "sim", seed: 1 });
  await cluster.load("short");
  const fault = await cluster.inject({ fault: "break-disk", on: "standby", how: "read-error" });
  await cluster.run(20);
  await fault.heal();
  t.equal((await cluster.finish()).verdict, "pass");
});`;

const NAMESAKES = `${HEAD}
await t.test("quick", async (t) => t.pass("no cluster"));
for (const level of [3, 2])
  await t.test("quick", async (t) => {
    await after(KILL, { level });
    t.ok(level === 3, "my own assertion");
  });`;

/** The timer restarts just before the hang, so a slow machine does not move the timeout. */
const BLOCKED = `import t from "tap";
t.setTimeout(${HUNG_AFTER_MS});
await t.test("fine", async (t) => t.pass("done"));
await t.test("outer", async (outer) => outer.test("blocked", async () => {
  t.setTimeout(1);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
}));`;

const WAITING = `${HEAD}
await t.test("waiting", async () => {
  const cluster = await startCluster({ name: "hung", bed: "sim", seed: 1 });
  await cluster.load("short");
  t.setTimeout(1);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
});`;

const REPORTS = "--out out --reporter junit --reporter github:step.md";

await t.test("runs that proved nothing exit with 2, and give their excuse", async (t) => {
  const { cwd, write, faultline } = userProject(t);
  write("suites/a.test.mjs", UNDECIDED);
  const { status, out } = await faultline(`suite ./suites ${REPORTS}`);
  t.equal(status, 2, out);
  t.match(out, /\nUNKNOWN {2}0 passed, 2 unknown/);
  const read = (path: string): string => readFileSync(join(cwd, path), "utf8");
  t.match(read("out/junit.xml"), 'failures="0" errors="2"');
  for (const text of [out, read("out/junit.xml"), read("step.md")]) {
    t.match(text, /proved\s+nothing.*starved.{1,6}\sno\s+CPU\s+time/s);
    t.notMatch(text, "FAIL");
  }
  t.match(readIntactSummary(join(cwd, "out/summary.json")).runs, [
    { verdict: { verdict: "unknown", gates: [{ excuse: "starved" }] } },
    { verdict: { verdict: "unknown" } },
  ]);
});

await t.test("a failure has its own test, message and line, and a hang its name", async (t) => {
  const { cwd, write, faultline } = userProject(t);
  write("suites/blocked.test.mjs", BLOCKED);
  write("suites/namesakes.test.mjs", NAMESAKES);
  write("suites/waiting.test.mjs", WAITING);
  const { status, out } = await faultline(`suite ./suites ${REPORTS}`);
  t.equal(status, 1, out);
  t.notMatch(out, "typeName");
  const { tests, runs } = readIntactSummary(join(cwd, "out/summary.json"));
  const failures = tests
    .filter((test) => test.status !== "pass")
    .map(({ group, name, why }) => [group, name, ...why].join(" | "));
  t.same(failures.sort(), [
    "suites/blocked.test.mjs | outer > blocked | the test timed out",
    "suites/namesakes.test.mjs | quick (3) > my own assertion | my own assertion | at suites/namesakes.test.mjs:17",
    "suites/waiting.test.mjs | waiting | the test timed out",
  ]);
  t.same(
    runs.map(({ verdict }) => `${verdict.scenario} ${verdict.level} ${verdict.verdict}`).sort(),
    ["hung 2 fail", "suite 2 fail", "suite 3 pass"],
  );
});

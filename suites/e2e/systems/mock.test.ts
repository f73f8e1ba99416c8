/**
 * Adapter features that servers such as NATS and MongoDB need, tested on a mock that behaves like
 * them (mock/server.ts). An adapter is the module that starts and queries an external system.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { allOperationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { BIN, nodeIn, problemsOf, runIn } from "../../support/servers.ts";
import { mockProject } from "./mock/project.ts";

t.setTimeout(240_000);
// These runs mostly wait, and no upper limit of a time is asserted.
t.jobs = 3;

const LATEST = ".faultline/runs/latest";
const RUN = "case.json --system ./mock.ts";
const QUICK = "failoverMs: () => 500";
const BRIEF = { workload: "probe", calmMs: 200, converge: "safety-only" };
const CUT_FOLLOWER = { ...BRIEF, steps: [{ atMs: 0, fault: "isolate-host", on: "b" }] };
const operationsIn = (cwd: string) =>
  allOperationsOf(readHistory(join(cwd, LATEST, "history.ndjson")).lines);

await Promise.all([
  t.test("keys that a stale follower lacks are read again, and not lost", async (t) => {
    const cwd = mockProject(t, CUT_FOLLOWER, "failoverMs: () => 5000");
    const run = await runIn(cwd, `${RUN} --option reads=b --option catchUpMs=2500`);
    t.match(run.checks[0], { name: "linearizability", verdict: "fail" }, "the reads were stale");
    t.match(run.checks[1], { name: "durability", verdict: "pass" });
  }),

  t.test("the read-back prefers readBack to a weak read", async (t) => {
    const cwd = mockProject(t, CUT_FOLLOWER, QUICK);
    const run = await runIn(
      cwd,
      `${RUN} --option reads=b --option catchUpMs=1h --option readBack=on`,
    );
    t.same(problemsOf(run), []);
  }),

  t.test("keys that never appear are lost, and a bypass is named", async (t) => {
    const open = `open(cluster) {
      const driver = mock.open(cluster);
      return { ...driver, connect: (node) => driver.connect(node) };
    }`;
    const cwd = mockProject(t, CUT_FOLLOWER, `${QUICK}, ${open}`);
    const run = await runIn(cwd, `${RUN} --option reads=b --option catchUpMs=1h`);
    t.match(run.checks[1], { name: "durability", verdict: "fail" });
    t.match(
      run.checks.find(({ name }) => name === "proxied"),
      { verdict: "unknown", why: /the clients with their nodes/ },
    );
  }),

  t.test("far clients reach a leader that is not the first node", async (t) => {
    const cwd = mockProject(
      t,
      {
        ...BRIEF,
        topology: { rtt: "100ms", quorumRtt: "20ms" },
        clients: { sites: ["b"] },
        steps: [
          { atMs: 0, fault: "delay-link", on: "c>b/peer", latencyMs: 150, forMs: 1_200 },
          { atMs: 1_300, fault: "isolate-site", on: "active", forMs: 1_200 },
          { atMs: 2_600, fault: "refuse-link", on: "clients", forMs: 500 },
        ],
      },
      `${QUICK}, greetingEnd: undefined`,
    );
    const run = await runIn(cwd, `${RUN} --reporter html:run.html`);
    t.same(problemsOf(run), [], "each fault is proven, although the server speaks first");
    t.ok((run.calmWriteMs?.p50 ?? 0) >= 95, "the leader is at site a, 100 ms from the clients");
    t.ok((run.recovery[2]?.measuredMs ?? 0) >= 450, "clients that are cut off get no service");
    t.match(run.system?.notes?.join(), /Node c led at the start, so it changed sites with a/);
    t.match(run.system, {
      figures: { leaderChanges: 0 },
      warnings: [/^no other node took over after isolate-site/],
    });
    const served = operationsIn(cwd).filter(({ end }) => end.kind === "ok");
    t.same([...new Set(served.map(({ node }) => node))], ["c"]);
    const page = readFileSync(join(cwd, "run.html"), "utf8");
    for (const text of [
      "no other node took over",
      "Search the logs",
      "&#60;b&#62;a&#60;/b&#62; listens",
      "node c",
    ])
      t.ok(page.includes(text), text);
  }),

  t.test("without a baseline the run is unknown, and no fault is injected", async (t) => {
    const cwd = mockProject(t, { ...CUT_FOLLOWER, workload: "short" }, QUICK);
    const run = await runIn(cwd, `${RUN} --option writes=off --option reads=local`);
    const why = /^too few probes succeeded before the first fault: .*\d+ × no such bucket/;
    t.match(run, {
      verdict: "unknown",
      checks: [{ name: "baseline", why }],
      recovery: { length: 0 },
    });
    t.notMatch(readFileSync(join(cwd, LATEST, "events.ndjson"), "utf8"), /"injected"/);
    const nodes = new Set(operationsIn(cwd).flatMap(({ node }) => node ?? []));
    t.same([...nodes].sort(), ["a", "b", "c"], "servedBy follows the option");
    t.match(JSON.parse(await nodeIn(cwd, BIN, "check", LATEST, "--json")), {
      stored: { isSame: true },
    });
  }),

  t.test("a start that takes too long names the hook that fails", async (t) => {
    const open = `open: (cluster) => ({ ...mock.open(cluster), form() { throw new Error("no quorum"); } })`;
    const run = await runIn(mockProject(t, CUT_FOLLOWER, `startMs: 2000, ${open}`), RUN);
    t.match(run.broken, { message: /not redundant within 2000 ms: .*form: Error: no quorum/ });
  }),
]);

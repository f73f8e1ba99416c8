/**
 * Failovers that are easy to misjudge, on real Redis Sentinel, etcd and PostgreSQL servers and on
 * one mock. Each test runs a scenario and asserts which checks fail. The workload `probe` is a
 * client that writes at a fixed rate.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { eventsNamed } from "../../../harness/record/events.ts";
import { readEvents } from "../../../harness/record/reader.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { mockProject } from "../../e2e/systems/mock/project.ts";
import { needsMount } from "../../support/native.ts";
import { needs, problemsOf, runIn, userProject } from "../../support/servers.ts";

t.setTimeout(900_000);

function runCase(t: Test, scenario: object): Promise<VerdictDocument> {
  const cwd = userProject(t);
  writeFileSync(join(cwd, "case.json"), JSON.stringify(scenario));
  return runIn(cwd, "case.json --seed 1");
}

const failuresOf = ({ checks }: VerdictDocument): readonly string[] =>
  checks.flatMap(({ name, verdict }) => (verdict === "fail" ? name : []));

await t.test(
  "clients follow Sentinel back to the old primary",
  needs("redis-sentinel"),
  async (t) => {
    const run = await runCase(t, {
      system: "redis-sentinel",
      workload: "probe",
      steps: [
        { atMs: 0, fault: "restart-host", on: "a", forMs: "14s" },
        { when: { after: "takeover", plusMs: "2s" }, fault: "kill-host", on: "b" },
      ],
      deadlineMs: "30s",
    });
    t.same(failuresOf(run), ["linearizability", "durability"]);
    t.match(run.system, { figures: { leaderChanges: 2 } });
  },
);

await t.test(
  "clients ignore a promotion that Sentinel aborts",
  needs("redis-sentinel"),
  async (t) => {
    const cwd = userProject(t);
    const words =
      "any/pause-primary --system redis-sentinel --option failoverMs=400 --workload probe";
    t.equal((await runIn(cwd, words)).broken, null);
    const { lines } = readEvents(join(cwd, ".faultline/runs/latest/events.ndjson"));
    const moves = eventsNamed(lines, "promoted").slice(1);
    const logged = (text: string) =>
      eventsNamed(lines, "log").filter(({ line }) => line?.includes(text));
    t.ok(logged("+try-failover").length > 0);
    t.ok(moves.length <= logged("+promoted-slave").length, "only a completed promotion moves them");
    t.same(
      logged("-failover-abort").filter(({ at }) => at > (moves[0]?.at ?? Infinity)),
      [],
    );
  },
);

await t.test("a restarted Redis primary rejoins in time", needs("redis-sentinel"), async (t) => {
  const run = await runIn(
    userProject(t),
    "any/restart-primary --system redis-sentinel --workload probe",
  );
  // Replication is asynchronous, so the crash may lose the last writes.
  t.match(
    run.checks.find(({ name }) => name === "convergence"),
    { verdict: "pass" },
  );
});

await t.test("clients of etcd can be far away", needs("etcd"), async (t) => {
  const run = await runCase(t, {
    system: "etcd",
    workload: "probe",
    clients: { sites: ["b"] },
    topology: { rtt: "400ms" },
    steps: [{ atMs: 0, fault: "pause-host", on: "standby", forMs: "200ms" }],
  });
  t.same(problemsOf(run), []);
  t.ok((run.calmWriteMs?.p50 ?? 0) >= 790, "a round trip to the leader, and one to a follower");
});

await t.test("without pre-vote, one dead link deposes etcd's leader", needs("etcd"), async (t) => {
  const changesWith = async (preVote: string): Promise<number> => {
    const run = await runCase(t, {
      system: "etcd",
      options: { preVote },
      workload: "short",
      steps: ["a>b/peer", "b>a/peer"].map((on) => ({
        atMs: 0,
        fault: "blackhole-link",
        on,
        forMs: "10s",
      })),
      converge: "redundant",
    });
    t.same(problemsOf(run), []);
    return run.system?.figures?.["leaderChanges"] ?? NaN;
  };
  t.equal(await changesWith("on"), 0);
  t.ok((await changesWith("off")) > 0);
});

await t.test(
  "a PostgreSQL primary that returns with a blank disk is cloned",
  { ...needs("postgres"), skip: needs("postgres").skip || needsMount().skip },
  async (t) => {
    const run = await runCase(t, {
      system: "postgres",
      workload: "probe",
      steps: [{ atMs: 0, fault: "blank-disk", on: "a", forMs: "3s" }],
      converge: "redundant",
    });
    t.same(problemsOf(run), []);
  },
);

await t.test("list-append survives a PostgreSQL failover", needs("postgres"), async (t) => {
  const run = await runIn(
    userProject(t),
    "any/kill-primary --system postgres --workload list-append",
  );
  t.same(problemsOf(run), []);
  t.match(
    run.checks.find(({ name }) => name === "isolation"),
    { verdict: "pass" },
  );
});

await t.test(
  "any/* outlasts a slow election, and finds its lost writes",
  { timeout: 180_000 },
  async (t) => {
    const words = "any/isolate-primary --system ./mock.ts --option electionMs=5s --workload probe";
    const run = await runIn(mockProject(t, {}, "failoverMs: () => 5500"), words);
    t.same(failuresOf(run), ["linearizability", "durability"]);
  },
);

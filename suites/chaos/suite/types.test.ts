/** What the API's types offer and refuse. The check `types` enforces each `@ts-expect-error`. */

import t from "tap";
import {
  type CheckName,
  type Cluster,
  type GuestName,
  type HandFault,
  type HandOperator,
  type HostView,
  type SystemName,
  startCluster,
  type Target,
  type WorkloadName,
} from "../../../chaos/index.ts";
import { planOf } from "../../../chaos/run/suite/options.ts";
import { CHECKERS } from "../../../harness/check/registry.ts";
import { GUESTS } from "../../../harness/guests/registry.ts";
import { nodesOf } from "../../../harness/rig/targets.ts";
import { pairMembersOf } from "../../../harness/systems/pair/members.ts";
import { SYSTEMS } from "../../../harness/systems/registry.ts";
import { WORKLOADS } from "../../../harness/workload/registry.ts";

const namesOf = (all: readonly { readonly name: string }[]): string[] =>
  all.map(({ name }) => name);

await t.test("the types offer every built-in name", async (t) => {
  t.same(namesOf(CHECKERS), [
    "linearizability",
    "durability",
    "divergence",
    "one-runner",
    "invariants",
    "recovery",
    "split-brain",
  ] satisfies CheckName[]);
  t.same(namesOf(WORKLOADS), [
    "reference",
    "probe",
    "short",
    "bulky",
    "register",
    "churn",
    "overwrite",
    "list",
    "bank",
    "set",
    "list-append",
    "open-transaction",
  ] satisfies WorkloadName[]);
  t.same(namesOf(GUESTS), ["kv", "sqlite", "postgres", "redis"] satisfies GuestName[]);
  t.same(namesOf(SYSTEMS), [
    "pair",
    "pool",
    "etcd",
    "redis-sentinel",
    "postgres",
    "nats",
    "galera",
  ] satisfies SystemName[]);
  const { topology } = planOf({ quorum: "two", switches: "two" });
  t.same(nodesOf(pairMembersOf({ ...topology, dr: 10 })), [
    "a",
    "b",
    "q1",
    "q2",
    "s1",
    "s2",
    "dr",
  ] satisfies Target[]);
});

await t.test("a misspelt name does not compile, and is refused in JavaScript", async (t) => {
  await using cluster = await startCluster({ bed: "sim", seed: 1, out: t.testdir() });
  const refused = { code: "BAD_SCENARIO" };
  // @ts-expect-error a misspelt target
  await t.rejects(cluster.inject({ fault: "kill-host", on: "actve" }), refused);
  // @ts-expect-error a misspelt field
  await t.rejects(cluster.inject({ fault: "kill-host", on: "a", forms: 1 }), refused);
  // @ts-expect-error a misspelt host to keep
  await t.rejects(cluster.operate({ operator: "resolve", on: "a", keep: "c" }), refused);
  // @ts-expect-error a misspelt state
  await t.rejects(cluster.waitFor("redundent"), refused);
  // @ts-expect-error a misspelt state
  await t.rejects(cluster.finish("serving"), refused);
  // @ts-expect-error a host's state is `duplex`
  const isRedundant = (): boolean => cluster.hosts().every((host) => host.derived === "redundant");
  await t.rejects(cluster.waitFor(isRedundant, 10), {
    code: "NO_CONVERGENCE",
    hint: /derived is "duplex" for a/,
  });
});

await t.test("computed targets and the released types still compile", async (t) => {
  await using cluster = await startCluster({ bed: "sim", seed: 1, out: t.testdir() });
  const general: Cluster = cluster;
  const views: readonly HostView[] = general.hosts();
  const calls = {
    inject: (step: HandFault) => cluster.inject(step),
    operate: (command: HandOperator) => cluster.operate(command),
  };
  t.equal((await calls.inject({ fault: "kill-quorum" })).target, "q1");
  for (const { host } of views) {
    t.equal((await cluster.inject({ fault: "blackhole-link", on: host })).target, host);
    t.equal((await cluster.inject({ fault: "kill-host", on: `site-${host}` })).target, host);
  }
});

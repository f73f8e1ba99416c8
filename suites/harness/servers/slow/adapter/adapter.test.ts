/**
 * The harness's support for external systems, which adapter modules start and query: following the
 * primary, client links, leader changes, and detecting connections that bypass the proxy. No server
 * runs here.
 */
import t from "tap";
import { findServers } from "../../../../../chaos/cli/start/doctor/diagnose.ts";
import { itsLinks } from "../../../../../chaos/faults/link-target.ts";
import { scenarioFrom } from "../../../../../chaos/plan/scenario.ts";
import { topologyOf } from "../../../../../harness/bed/local/address-plan.ts";
import { judgeLinearizability } from "../../../../../harness/check/linearizability/linearizability.ts";
import { leadersIn } from "../../../../../harness/check/servers/leaders.ts";
import { checkProxied } from "../../../../../harness/check/servers/proxied.ts";
import type { Operation } from "../../../../../harness/check/shared/operations.ts";
import type { RunEvent } from "../../../../../harness/record/types.ts";
import { membersOfAdapter } from "../../../../../harness/servers/adapter/members.ts";
import { postgres } from "../../../../../harness/servers/built-in/postgres/postgres.ts";
import { redisSentinel } from "../../../../../harness/servers/built-in/redis-sentinel.ts";
import { Roles } from "../../../../../harness/servers/external/roles.ts";
import { loadSystem } from "../../../../../harness/systems/registry.ts";
import { userProject } from "../../../../support/servers.ts";

await t.test("clients follow promotions, but not a deposed primary that returns", async (t) => {
  const roles = new Roles();
  for (const [node, role, primary] of [
    ["b", "standby", null],
    ["a", "primary", "a"],
    ["a", null, "a"],
    ["b", "primary", "b"],
    ["b", null, "b"],
    ["a", "primary", "b"],
    ["b", "standby", "b"],
    ["a", "primary", "a"],
  ] as const) {
    roles.take(node, role);
    t.equal(roles.primary, primary, `${node} reports ${role}`);
  }
});

await t.test("clients use the primary that most Sentinels name", async (t) => {
  const roles = new Roles();
  const vote = (named: string, ...monitors: string[]): void => {
    for (const monitor of monitors) roles.vote(monitor, named);
  };
  roles.take("a", "primary");
  vote("a", "q1", "q2", "q3");
  roles.take("b", "primary");
  vote("b", "q1");
  t.equal(roles.primary, "a", "a promotion that may still be aborted");
  vote("b", "q2");
  t.equal(roles.primary, "b");
  for (const silent of ["q1", "q2"]) roles.take(silent, null);
  vote("a", "q3");
  t.equal(roles.primary, "b", "a stale Sentinel is the only one that replies");
  vote("a", "q1");
  t.equal(roles.primary, "a", "the old primary is promoted without a change of role");
});

await t.test("only faults that name client links hit them", async (t) => {
  const topology = topologyOf(membersOfAdapter(postgres, { linkDelayMs: 5 }));
  const hit = (on: string, channels?: string[]): string =>
    itsLinks({ on, channels }, { topology, resolve: (name) => name }).join(" ");
  for (const on of ["b", "all", "between-sites"]) t.equal(hit(on), "a>b/peer b>a/peer");
  t.equal(hit("clients-b"), "clients-b>a/lan clients-b>b/lan");
  t.equal(hit("b", ["lan"]), "clients-a>b/lan clients-b>b/lan");
  t.equal(hit("clients-a>b/lan"), "clients-a>b/lan");
  t.same(
    topology.clientLinks?.map(({ delayMs }) => delayMs),
    [0, 5, 5, 0],
  );
});

await t.test("an adapter without client proxies refuses to place or cut clients", async (t) => {
  const cwd = userProject(t, (source) => source.replace("clientProxies: true,", ""));
  const system = await loadSystem("./redis-wait.mjs", cwd);
  const step = { atMs: 0, fault: "blackhole-link", on: "a" };
  const parse = (fields: object) => () =>
    scenarioFrom("case", { system, topology: { rtt: "4ms" }, steps: [step], ...fields });
  t.doesNotThrow(parse({}));
  t.throws(parse({ clients: { sites: ["b"] } }), { message: /needs `clientProxies`/ });
  t.throws(parse({ steps: [{ ...step, on: "clients" }] }), { message: /needs `clientProxies`/ });
});

await t.test("leader changes are counted, and a missing takeover is named", async (t) => {
  const promoted = (at: number, host: string): RunEvent => ({
    at,
    source: "harness",
    what: "promoted",
    host,
  });
  const kill = (target: string): RunEvent => {
    const fault = { fault: "kill-host", target, state: "injected", atInjectUs: 20 } as const;
    return { at: 20, source: "harness", what: "fault", ...fault };
  };
  const lines = [{ type: "phase", at: 10, phase: "warm-up" }] as const;
  const start = [promoted(1, "c"), promoted(2, "a")];
  t.same(leadersIn([...start, kill("a"), promoted(30, "b")], lines), { changes: 1 });
  t.same(leadersIn([...start, kill("b")], lines), { changes: 0 });
  const again = { at: 30, source: "harness", what: "re-elected", host: "a" } as const;
  t.same(leadersIn([...start, again], lines), { changes: 1 });
  t.match(leadersIn([...start, kill("a")], lines), {
    changes: 0,
    warning: /no other node took over/,
  });
});

await t.test("a violation names the indeterminate write, and the read that saw it", async (t) => {
  const operation = (
    op: number,
    f: "read" | "write",
    node: string,
    value: string | null,
  ): Operation => ({
    op,
    process: op,
    f,
    key: "k",
    expected: null,
    role: "load",
    site: null,
    node,
    value: f === "write" ? value : null,
    invokedAt: op * 1_000,
    end: f === "write" ? { kind: "info" } : { kind: "ok", at: op * 1_000 + 500, value },
  });
  const { check, violations } = judgeLinearizability([
    operation(1, "write", "a", "x"),
    operation(2, "read", "a", "x"),
    operation(3, "read", "b", null),
  ]);
  t.match(
    check.why,
    /operation 3 on node b .* operation 1 \(write of "x" on node a at 1.000…\? ms\), which was indeterminate until the read of operation 2 on node a saw it/,
  );
  t.same(
    violations[0]?.operations.map(({ op }) => op),
    [3, 1, 2],
  );
});

await t.test("only a run with proxied and no direct connections counts", async (t) => {
  const verdictOf = (proxied: number, direct: string[]): string =>
    checkProxied([{ at: 0, source: "harness", what: "connections", samples: 2, proxied, direct }])
      .verdict;
  t.same(
    [verdictOf(3, []), verdictOf(3, ["a with b"]), verdictOf(0, []), checkProxied([]).verdict],
    ["pass", "unknown", "unknown", "unknown"],
  );
});

await t.test("a link's delay follows from the sites of its ends", async (t) => {
  const { routes } = membersOfAdapter(redisSentinel, { linkDelayMs: 5, quorumRtt: 30 });
  const delays = Object.fromEntries(
    routes.map((it) => [`${it.dialler}>${it.listener}`, it.delayMs]),
  );
  t.hasStrict(delays, { "b>a": 5, "q1>a": 15, "q1>q2": 0 });
});

await t.test("doctor says how to install a missing server", async (t) => {
  const servers = await findServers({ PATH: "" });
  t.match(
    servers.find(({ name }) => name === "etcd"),
    { state: "warn", hint: /apt install etcd-server/ },
  );
});

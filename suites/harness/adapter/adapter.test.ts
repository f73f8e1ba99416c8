import t from "tap";
import { findServers } from "../../../chaos/cli/start/doctor/servers.ts";
import { checkProxied } from "../../../harness/check/proxied.ts";
import { membersOfAdapter } from "../../../harness/systems/adapter/members.ts";
import { Roles } from "../../../harness/systems/adapter/roles.ts";
import { redisSentinel } from "../../../harness/systems/redis-sentinel.ts";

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

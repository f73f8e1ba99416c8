/**
 * Tests `planAddresses`, which assigns loopback addresses to a cluster of local processes. Each
 * link passes through a proxy of its own, so that it can be broken separately.
 *
 * A link is named `dialler>listener/channel`. Here a and b are hosts, q1 and q2 are quorum
 * services, and s1 and s2 are the switches that forward clients to the active host.
 */
import t from "tap";
import { planOf } from "../../../chaos/run/suite/options.ts";
import { boundEndpoints, planAddresses } from "../../../harness/bed/local/address-plan.ts";
import { proxyNameOf } from "../../../harness/bed/local/link-names.ts";
import {
  blockReservationOf,
  PORT_BLOCKS,
  planPortBlock,
} from "../../../harness/bed/local/port-block.ts";
import { pairMembersOf } from "../../../harness/systems/pair/members.ts";
import { poolMembersOf } from "../../../harness/systems/pool/options.ts";
import { POOL_HOSTS_MAX, POOL_VMS_MAX } from "../../../node/core/pool/planner.ts";

const MEMBERS = pairMembersOf({ quorum: "one", switches: "one" });

await t.test("the plan gives every listener and proxy an address of its own", (t) => {
  const { links, topology, control, clients } = planAddresses(7, MEMBERS);
  const ids = ["a>b/alink0", "a>b/alink1", "b>a/mgmt", "a>q1/quorum", "b>q1/quorum"];
  t.same(
    topology.links.map(({ id }) => id),
    [...ids, "a>s1/lan", "b>s1/lan"],
  );
  t.same(links[0]?.listen, { address: "127.7.101.1", port: 7002 });
  t.same(links[0]?.upstream, { address: "127.7.1.2", port: 7002 });
  t.equal(links[0]?.from, "127.7.1.1");
  t.same(clients.get("s1/vm1"), { address: "127.7.201.1", port: 6379 });
  const all = [...links.map(({ listen }) => listen), ...control.values(), ...clients.values()];
  t.equal(new Set(all.map(({ address, port }) => `${address}:${port}`)).size, all.length);
  t.ok(
    all.every(({ port }) => port < 32_768),
    "below what kernels hand out",
  );
  t.end();
});

await t.test("a second site and quorum service add addresses and move none", (t) => {
  const one = planAddresses(7, MEMBERS);
  const two = planAddresses(7, pairMembersOf({ quorum: "two", switches: "two" }));
  const more = ["a>q2/quorum", "b>q2/quorum", "a>s2/lan", "b>s2/lan", "s1>s2/trunk"];
  const ids = two.topology.links.map(({ id }) => id);
  t.same(new Set(ids), new Set([...one.topology.links.map(({ id }) => id), ...more]));
  t.same(two.clients.get("s1/vm1"), one.clients.get("s1/vm1"));
  t.same(two.clients.get("s2/vm1"), { address: "127.7.202.1", port: 6379 });
  const bound = boundEndpoints(two).map(({ address, port }) => `${address}:${port}`);
  t.equal(new Set(bound).size, bound.length, "no address twice");
  t.end();
});

await t.test("on one address, the largest pool stays within its block of ports", (t) => {
  const options = { hosts: POOL_HOSTS_MAX, vms: Array.from({ length: POOL_VMS_MAX }, () => ({})) };
  const members = poolMembersOf({ ...planOf({ seed: 1 }).topology, switches: "two", options });
  t.same([members.hosts.length, members.vms.length], [POOL_HOSTS_MAX, POOL_VMS_MAX]);
  const plan = planPortBlock(7, members);
  const bound = boundEndpoints(plan);
  const ports = new Set(bound.map(({ port }) => port));
  t.same(new Set(bound.map(({ address }) => address)), new Set(["127.0.0.1"]));
  t.equal(ports.size, boundEndpoints(planAddresses(7, members)).length, "no port twice");
  t.ok(Math.min(...ports) > plan.reservation.port);
  t.ok(Math.max(...ports) < blockReservationOf(8).port);
  t.ok(blockReservationOf(PORT_BLOCKS + 1).port < 32_768);
  t.ok(plan.links.every((link) => link.from === null && proxyNameOf(link).startsWith("fl7-")));
  const pair = planPortBlock(7, MEMBERS);
  t.same(plan.clients.get("s1/vm1"), pair.clients.get("s1/vm1"), "a level change keeps the port");
  t.end();
});

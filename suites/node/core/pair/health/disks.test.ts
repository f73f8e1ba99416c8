/**
 * A disk fails under a running host and is then repaired or replaced. The host must take it back
 * without a restart, and clients must not notice. The tests simulate a pair with host a active. A
 * `delta` resync copies only the blocks that changed meanwhile. Level 2 mirrors the disk, and Level
 * 3 also runs the VM in lockstep.
 */
import t from "tap";
import { sampled } from "../../../../support/size.ts";
import { run } from "./run.ts";

/** No reboot of the VM, no reset connection and no unanswered request. */
const UNNOTICED = { boots: 0, resets: 0, unserved: 0 };
const broken = (on: string, more: object) => ({
  atMs: 0,
  fault: "break-disk",
  on,
  forMs: 1_600,
  ...more,
});

for (const [level, on, fault, resync] of sampled(
  [
    [2, "a", { how: "offline" }, "delta"],
    [2, "a", { replace: true }, "full"],
    [2, "b", { how: "full" }, "delta"],
    [2, "b", { how: "read-error" }, "delta"],
    [2, "a", { how: "slow", slowMs: 150 }, "delta"],
    [2, "b", { how: "slow", slowMs: 900 }, "delta"],
    [3, "a", { how: "stall" }, "delta"],
    [3, "b", { replace: true }, "full"],
    [3, "b", { how: "slow", slowMs: 400 }, "delta"],
  ],
  1,
)) {
  await t.test(`level ${level}: disk ${on} returns after ${JSON.stringify(fault)}`, async (t) => {
    const expect = {
      ...UNNOTICED,
      resync,
      maxDowntimeMs: 1_500,
      alerts: ["disk-dead", "not-redundant"],
    };
    const { problems, eventsNamed } = await run([broken(on, fault)], { level, expect });
    t.same(problems, []);
    t.same(eventsNamed("exit"), [], "no process restarts");
    t.same(
      eventsNamed("reattached").map(({ source }) => source),
      [`host ${on}`],
    );
  });
}

await t.test("a low resyncKBps does not reboot the VM when its disk returns", async (t) => {
  const topology = { policy: { resyncKBps: 20 } };
  const { problems } = await run([broken("a", { forMs: 300 })], { topology, expect: UNNOTICED });
  t.same(problems, []);
});

await t.test("an earlier slow handshake does not reboot the VM when its disk fails", async (t) => {
  const steps = [
    { atMs: 0, fault: "delay-link", on: "between-sites", latencyMs: 55, forMs: 3_000 },
    { atMs: 100, fault: "restart-host", on: "b", forMs: 300 },
    broken("a", { atMs: 6_000, forMs: 300 }),
  ];
  const { problems } = await run(steps, {
    topology: { distance: "150mi" },
    expect: { boots: 0, resets: 0 },
  });
  t.same(problems, []);
});

await t.test("a disk below slowDiskMs stays in service", async (t) => {
  const topology = { policy: { slowDiskMs: 300 } };
  const { problems, eventsNamed } = await run([broken("b", { how: "slow", slowMs: 110 })], {
    topology,
  });
  t.same([...problems, ...eventsNamed("alert")], []);
});

await t.test("the last disk is kept although it is slow or unreadable", async (t) => {
  const steps = [
    { atMs: 0, fault: "kill-host", on: "b" },
    broken("a", { atMs: 300, how: "read-error" }),
    broken("a", { atMs: 2_000, how: "slow", slowMs: 120 }),
  ];
  const expect = { boots: 0, alerts: ["disk-unreadable", "disk-slow"] };
  const { problems, eventsNamed } = await run(steps, { converge: "service", expect });
  t.same([...problems, ...eventsNamed("reattached")], []);
});

await t.test("the VM comes back when both disks fail and are repaired", async (t) => {
  const { problems, eventsNamed } = await run([broken("a", {}), broken("b", {})]);
  t.same(problems, []);
  t.equal(eventsNamed("reattached").length, 2);
});

await t.test("the scrub repairs a corrupt block on either host, unless it is off", async (t) => {
  const corrupt = (on: string) => [
    { atMs: 0, fault: "rot-disk", on, place: 0, forMs: 1_500, restart: false },
  ];
  for (const [level, on] of [
    [2, "a"],
    [3, "b"],
  ] as const) {
    const { problems, eventsNamed } = await run(corrupt(on), {
      level,
      expect: { ...UNNOTICED, alone: 0 },
    });
    t.same(problems, []);
    t.same(
      eventsNamed("repaired").map(({ source }) => source),
      [`host ${on}`],
    );
  }
  const off = await run(corrupt("b"), {
    topology: { policy: { scrubKBps: 0 } },
    expect: { alerts: ["bad-block"] },
  });
  t.match(off.problems.join("\n"), /^divergence/m);
  t.match(off.problems.join("\n"), /no alert bad-block/);
});

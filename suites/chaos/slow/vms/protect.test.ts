/**
 * The operator commands `protect` (give a running VM a copy on the second host) and `unprotect`
 * (run without that copy), in the simulator, with all checkers and invariants on.
 *
 * Level 2 mirrors the VM's disk, and Level 3 also runs the VM in lockstep. Duplex means that both
 * hosts have a current copy.
 */

import t from "tap";
import { parse } from "valibot";
import { inject } from "../../../../chaos/faults/registry.ts";
import { handFaultSchema } from "../../../../chaos/plan/steps.ts";
import { isServed } from "../../../../chaos/run/steps/converge.ts";
import type { PairRig } from "../../../../harness/rig/rig.ts";
import { passes } from "../../passes.ts";
import { command, planOf, reach, settle, startPair, statesOf } from "./support.ts";

const UNPROTECTED = { protected: false };
const BOTH_UNPROTECTED = ["unprotected", "unprotected"];

await t.test("a crash of either host during the copy loses nothing", async (t) => {
  for (const [level, on] of [
    [2, "a"],
    [2, "b"],
    [3, "a"],
    [3, "b"],
  ] as const) {
    const plan = planOf({
      topology: { vms: [UNPROTECTED], preferred: "a", linkDelayMs: 10, volumeBlocks: 4_096 },
      steps: [
        { atMs: 0, operator: "protect", on: "a", level },
        { when: { after: "resync", plusMs: 15 * level }, fault: "restart-host", on, forMs: 100 },
        { when: { after: "duplex", plusMs: 100 }, fault: "kill-host", on: "a" },
      ],
      converge: "service",
      // At Level 3 the last crash needs no boot, so the level has survived the first one.
      expect: { inResync: [2], boots: Number(on === "a") + Number(level === 2) },
    });
    await passes(t, plan, `Level ${level}, host ${on}`);
  }
});

await t.test(
  "clients notice neither unprotect nor protect, which copies only changes",
  async (t) => {
    for (const [level, quorum] of [
      [2, "none"],
      [3, "one"],
    ] as const) {
      const plan = planOf({
        level,
        topology: { quorum },
        steps: [
          { atMs: 0, operator: "unprotect", on: "active" },
          { atMs: 500, operator: "protect", on: "active", level },
        ],
        expect: { boots: 0, resets: 0, unserved: 0, resync: "delta", maxDowntimeMs: 60 },
      });
      await passes(t, plan, `Level ${level}, quorum ${quorum}`);
    }
  },
);

await t.test(
  "an unprotected VM stays so after restarts, and its old copy never boots",
  async (t) => {
    const rig = await startPair({});
    t.match(await command(rig, "unprotect"), "done (the only current copy is on host a)");
    await rig.kill("a", "b");
    await rig.start("b");
    t.notOk(await rig.waitFor(() => isServed(rig), rig.now() + 5_000_000), "b waits");
    await rig.start("a");
    await rig.until(rig.now() + 3_000_000);
    t.ok(isServed(rig));
    t.same(statesOf(rig), BOTH_UNPROTECTED);
    t.same(
      rig.events().filter(({ what }) => what === "resync"),
      [],
      "nothing was copied",
    );
  },
);

await t.test("protect is refused until the second host has room", async (t) => {
  for (const [b, why] of [
    [{ memoryMiB: 7 }, "memory: vm2 needs 4 MiB, and 3 MiB of 7 MiB is unreserved"],
    [{ diskMiB: 16 }, "disk space: vm2 needs 16 MiB, and 0 MiB of 16 MiB is unreserved"],
  ] as const) {
    const rig = await startPair({ vms: [{}, UNPROTECTED], volumeBlocks: 4_096, hardware: { b } });
    t.match(await command(rig, "protect", { vm: "vm2" }), `refused (host b lacks ${why})`);
    t.same(statesOf(rig, "vm2"), BOTH_UNPROTECTED);
    await command(rig, "unprotect", { vm: "vm1" });
    t.match(await command(rig, "protect", { vm: "vm2" }), "done (the VM is redundant at Level 2)");
  }
});

await t.test("if two VMs compete for the last free memory, one gets it", async (t) => {
  const rig = await startPair({
    vms: [UNPROTECTED, UNPROTECTED],
    hardware: { b: { memoryMiB: 4 } },
  });
  for (const vm of ["vm1", "vm2"]) await rig.operator("a", { op: "protect", level: 2 }, vm);
  await rig.until(rig.now() + 100_000);
  await settle(rig);
  t.same([statesOf(rig, "vm1")[0], statesOf(rig, "vm2")[0]].map(String).sort(), [
    "duplex",
    "unprotected",
  ]);
});

await t.test("only Level 3 needs one processor family, and disks may differ", async (t) => {
  const hardware = {
    a: { processor: "x64", diskMiB: 4_096 },
    b: { processor: "arm64", diskMiB: 256 },
  };
  const rig = await startPair({ vms: [UNPROTECTED], hardware });
  await inject(
    parse(handFaultSchema, { fault: "break-disk", on: "b", how: "slow", slowMs: 20 }),
    rig,
    { images: [] },
  );
  t.match(await command(rig, "protect", { level: 3 }), /refused .*processor family x64.*arm64/);
  t.match(await command(rig, "protect", { level: 2 }), "done");
  t.same(statesOf(rig), ["duplex", "duplex"]);
});

await t.test("unprotect cancels a copy", async (t) => {
  const rig = await startPair({ vms: [UNPROTECTED], linkDelayMs: 20 });
  await rig.operator("a", { op: "protect", level: 2 });
  await reach(rig, () => rig.peek("b")?.copy === "inconsistent");
  t.match(await command(rig, "unprotect"), "done");
  await rig.until(rig.now() + 3_000_000);
  t.same(statesOf(rig), BOTH_UNPROTECTED);
  t.match(await command(rig, "protect", { level: 3 }), "redundant at Level 3");
});

/** Unprotects the VM and returns at the reply, before the hosts have reconnected. */
async function unprotectNow(rig: PairRig, host: string): Promise<void> {
  await rig.operator(host, { op: "unprotect" });
  await reach(rig, () => rig.events().some((it) => it.what === "operator" && it.state === "done"));
}

await t.test("protect straight after unprotect waits for the hosts to reconnect", async (t) => {
  for (const on of ["a", "b"] as const) {
    const rig = await startPair({ preferred: on, linkDelayMs: 5 });
    await unprotectNow(rig, on);
    t.match(await command(rig, "protect", { on, level: 3 }), "redundant at Level 3", on);
  }
});

await t.test("leaving Level 3 by request does not delay a later protect", async (t) => {
  const rig = await startPair({});
  for (let round = 0; round < 6; round += 1) {
    await command(rig, "level", { level: 3 });
    await command(rig, "level", { level: 2 });
  }
  await command(rig, "unprotect");
  const began = rig.now();
  t.match(await command(rig, "protect", { level: 3 }), "redundant at Level 3");
  t.ok(rig.now() - began < 2_000_000, `took ${rig.now() - began} µs`);
});

await t.test("protect gives up on a peer that is connected but hangs", async (t) => {
  const rig = await startPair({ linkDelayMs: 5 });
  await unprotectNow(rig, "a");
  await inject(parse(handFaultSchema, { fault: "pause-host", on: "b" }), rig, { images: [] });
  t.match(await command(rig, "protect"), "host b is not connected");
});

await t.test("commands that do not fit the VM's state say why", async (t) => {
  const rig = await startPair({ vms: [{}, UNPROTECTED] });
  const vm = "vm2";
  t.match(await command(rig, "protect", { vm: "vm1" }), "protected already");
  t.match(await command(rig, "unprotect", { vm }), "unprotected already");
  t.match(await command(rig, "migrate", { vm }), "protect it first");
  t.match(await command(rig, "level", { vm, level: 3 }), "protect it first");
  t.match(await command(rig, "protect", { vm, on: "b" }), "does not run here");
  await rig.kill("b");
  t.match(await command(rig, "protect", { vm }), "host b did not answer");
  t.match(await command(rig, "protect", { vm }), "host b is not connected");
});

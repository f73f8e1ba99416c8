/**
 * Faults that hit several processes at once, and the graceful stop by SIGTERM, on an in-memory fake
 * cluster. `hasBitten` in a fault's proof means that the fault took effect.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { inject } from "../../../chaos/faults/registry.ts";
import { createFakeRig } from "../fake-rig.ts";

const root = mkdtempSync(join(tmpdir(), "faultline-server-faults-"));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const NONE = { images: [] };

await t.test("a crash of all processes is one kill, and the heal restarts each", async (t) => {
  const rig = createFakeRig("a", root, {});
  const fault = await inject({ fault: "restart-host", on: "all" }, rig, NONE);
  t.match(fault.proof(), { hasBitten: true });
  await fault.heal();
  t.same(rig.calls, ["kill q1 a b", "start q1", "start a", "start b"]);
});

await t.test("a crash of several hosts takes effect if one of them was running", async (t) => {
  const rig = createFakeRig("a", root, {});
  await rig.kill("b");
  const fault = await inject({ fault: "restart-host", on: "a, b" }, rig, NONE);
  t.same(fault.proof(), { hasBitten: true, why: "a ended by SIGKILL, b was dead before its kill" });
  const again = await inject({ fault: "restart-host", on: "a,b" }, rig, NONE);
  t.match(again.proof(), { hasBitten: false });
});

await t.test("a power cut hits only the hosts that it names", async (t) => {
  const rig = createFakeRig("a", root, {});
  const cut = { fault: "cut-power", on: "b", forMs: 10, secondAfterMs: 0 } as const;
  await t.rejects(inject({ ...cut, first: "a" }, rig, NONE), { message: /a cannot restart first/ });
  const fault = await inject({ ...cut, first: "random" }, rig, NONE);
  t.same([fault.target, rig.calls], ["b", ["kill b"]]);
});

await t.test("a stop says which server had to be killed", async (t) => {
  const fake = createFakeRig("a", root, {});
  const stop = { fault: "stop-host", on: "a,b", graceMs: 300 } as const;
  await t.rejects(inject(stop, fake, NONE), { message: /does not support stop-host/ });
  const rig = Object.assign(fake, { terminate: () => fake.kill("a") });
  const fault = await inject(stop, rig, NONE);
  t.same(fault.proof(), {
    hasBitten: true,
    why: "a stopped on SIGTERM, b still ran 300 ms after SIGTERM and was killed",
  });
  t.ok(rig.now() - fault.at >= 300_000, "b had its grace period");
  t.match((await inject(stop, rig, NONE)).proof(), { hasBitten: false });
});

/** A guest that fails at its start, in a pool whose messages arrive at once (rule HA11). */
import t from "tap";
import type { DiskContents } from "../../../../node/core/disk/ops.ts";
import { blankPage } from "../../../../node/core/disk/page.ts";
import type { MachineResult } from "../../../../node/core/machine/entry.ts";
import { type PoolCore, type PoolEvent, STORAGE } from "../../../../node/core/pool/contract.ts";
import { PoolHost } from "../../../../node/core/pool/host.ts";
import { nextStart } from "../../../../node/core/pool/planner.ts";
import { Storage } from "../../../../node/core/pool/storage.ts";

const vm = "vm1";
const volumes = [{ id: 0, blocks: 8 }];
const hosts = ["a", "b", "c"].map((host) => ({ host, memoryPages: 64 }));
const planned = { vm, memoryPages: 64, priority: "normal" } as const;
const config = { hosts, vms: [planned], volumes, timeout: 600, bootDelay: 0 };
const NOTHING = { outputs: [], receives: [], ended: [], writes: [], flushes: 0, timerAt: null };
const FAILED = {
  ...NOTHING,
  exec: 1,
  trap: { at: 1, why: "bad data" },
} as unknown as MachineResult;

function runPool(failsOn: string, forMs: number) {
  let ids = 0;
  const drawId = (): string => {
    ids += 1;
    return String(ids).padStart(32, "0");
  };
  const cores = new Map<string, PoolCore>([[STORAGE, new Storage(config)]]);
  for (const { host } of hosts) cores.set(host, new PoolHost(host, config, drawId));
  const boots: { host: string; at: number }[] = [];
  const alerts: string[] = [];
  let now = 0;
  const step = (name: string, event: PoolEvent): void => {
    for (const effect of cores.get(name)?.step(event, { now, wallMs: now }) ?? []) {
      if (effect.kind === "send")
        step(effect.peer, { kind: "message", peer: name, message: effect.message });
      else if (effect.kind === "read-volumes")
        step(name, { kind: "volumes-read", vm, token: effect.token, blocks: [], bad: [] });
      else if (effect.kind === "note" && effect.note.what === "alert")
        alerts.push(`${name} ${effect.note.code}: ${effect.note.detail}`);
      else if (effect.kind === "machine-start") boot(name, effect.vmBoot);
    }
  };
  const boot = (host: string, vmBoot: { n: number; id: string }): void => {
    boots.push({ host, at: now });
    step(host, { kind: "machine-ready", vm, vmBoot });
    if (failsOn.includes(host)) step(host, { kind: "machine-result", vm, vmBoot, result: FAILED });
  };
  const disk = { page: blankPage({ cluster: "c", vm, volumes }) } as DiskContents;
  step(STORAGE, { kind: "start", disks: new Map([[vm, disk]]) });
  for (; now < forMs; now += 100) for (const { host } of hosts) step(host, { kind: "tick" });
  return { boots, alerts };
}

await t.test("the VM moves on to a host where it starts, and each error is reported", async (t) => {
  const { boots, alerts } = runPool("ab", 10_000);
  t.equal(boots.map(({ host }) => host).join(""), "abc");
  t.same(alerts, ["a guest-trapped: bad data", "b guest-trapped: bad data"]);
});

await t.test("each host doubles its back-off, and gives up at the crash limit", async (t) => {
  const { boots, alerts } = runPool("abc", 200_000);
  const times = boots.filter(({ host }) => host === "a").map(({ at }) => at);
  const waits = times.slice(1).map((at, index) => at - Number(times[index]));
  t.ok(
    waits.every((wait, index) => wait >= 1_200 * 2 ** index),
    waits.join(),
  );
  t.equal(boots.length, 3 * 7);
  t.equal(alerts.filter((alert) => alert.includes("vm-left-down")).length, 3);
});

await t.test("the planner keeps the only permitted host for a barred VM", async (t) => {
  const vms = [planned, { ...planned, vm: "vm2", barredFrom: ["b", "c"] }];
  t.same(nextStart({ hosts, vms, placement: new Map() }), { vm, host: "b" });
});

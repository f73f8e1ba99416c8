/**
 * Several VMs on a simulated pair of hosts: isolation, commands, checks and input errors. At Level 3
 * a VM runs in lockstep, as one "machine" on each host. `duplex` means that both copies are in sync.
 */

import t from "tap";
import { parseClusterSpec } from "../../../../chaos/plan/topology.ts";
import { bedStarter } from "../../../../chaos/run/beds.ts";
import { judgeRun } from "../../../../chaos/run/judge-run.ts";
import { recheckRun } from "../../../../chaos/run/recheck.ts";
import { runScenario } from "../../../../chaos/run/run.ts";
import { vmFieldsOf } from "../../../../chaos/uses/cluster/up.ts";
import { linesOfVm } from "../../../../harness/record/by-vm.ts";
import { readEvents, readHistory } from "../../../../harness/record/reader.ts";
import type { HistoryLine } from "../../../../harness/record/types.ts";
import { readVerdict } from "../../../../harness/record/verdict-file.ts";
import { readDetails } from "../../../../reports/model/details.ts";
import { summaryView } from "../../../../reports/model/summary.ts";
import { historyEntries } from "../../../../reports/trace/history-rows.ts";
import { passes } from "../../passes.ts";
import { command, planOf, settle, startPair, statesOf } from "./support.ts";

/** No reboot, no host that goes standalone, no reset client session and no failed operation. */
const UNDISTURBED = { boots: 0, alone: 0, resets: 0, unserved: 0, maxDowntimeMs: 50 };
const KILL = { atMs: 0, fault: "kill-host", on: "a" };

await t.test("one VM's crash, hang or resync does not disturb the other", async (t) => {
  for (const [vm2, step, expected] of [
    [{}, { fault: "crash-guest" }, { boots: 1, resync: "delta" }],
    [{ level: 3 }, { fault: "pause-machine", forMs: 1_500 }, { alone: 1 }],
    [{ protected: false }, { operator: "protect" }, { resync: "full" }],
    [{}, { operator: "switch-over" }, { boots: 1 }],
  ] as const) {
    const plan = planOf({
      topology: { vms: [{}, vm2] },
      steps: [{ atMs: 0, on: "active", vm: "vm2", ...step }],
      expect: { vms: { vm1: UNDISTURBED, vm2: expected } },
    });
    await passes(t, plan, JSON.stringify(step));
  }
});

await t.test("a disk fault that names a VM spares the other files", async (t) => {
  const plan = planOf({
    topology: { vms: 2 },
    steps: [{ atMs: 0, fault: "blank-disk", on: "standby", vm: "vm2", forMs: 100 }],
    expect: { resync: "delta", vms: { vm2: { resync: "full" } } },
  });
  await passes(t, plan, "only vm2 is copied in full");
});

await t.test("drain empties a host, unless an unprotected VM runs there", async (t) => {
  const rig = await startPair({ vms: [{}, { preferred: "b" }, { protected: false }] });
  t.equal(await command(rig, "drain", { on: "b" }), "drain of b is done for 2 of 2 VMs");
  t.equal(rig.resolve("active", "vm2"), "a");
  await command(rig, "undrain", { on: "b" });
  await settle(rig);
  t.same(statesOf(rig, "vm2"), ["duplex", "duplex"]);
  t.match(await command(rig, "drain", { on: "a" }), /2 of 3 VMs; vm3: .*protect it first/);
});

await t.test("each VM is checked and reported on its own", async (t) => {
  const topology = { vms: [{ preferred: "b" }, { preferred: "a" }] };
  const plan = planOf({ topology, steps: [KILL], converge: "service" });
  const { folder } = await runScenario(plan, {
    startBed: bedStarter("sim", { env: {} }),
    runRoot: t.testdir(),
    startedAt: new Date(0),
    commit: "test",
    environment: {},
    replayOf: () => "",
    onProgress: () => undefined,
  });
  t.match(recheckRun(folder, folder), { verdict: "pass", stored: { isSame: true } });
  const verdict = readVerdict(`${folder}/verdict.json`);
  const { vms, recoveries } = summaryView(verdict);
  t.match(
    vms,
    [{ value: /downtime \d\d ms/ }, { value: /downtime \d\d\d ms/ }],
    "only vm2 rebooted",
  );
  t.same(
    recoveries.map(({ fault }) => fault),
    ["kill-host of a; slowest VM: vm2"],
  );
  t.equal(readDetails({ verdict, record: folder }).vm, "vm2");

  const { lines } = readHistory(`${folder}/history.ndjson`);
  const events = readEvents(`${folder}/events.ndjson`).lines;
  const stalls = (vm: string) =>
    historyEntries(lines, Infinity, vm).filter(({ what }) => what === "interrupted");
  t.equal(stalls("vm2").length, stalls("vm1").length + 1, "the trace shows one VM's downtime");
  const judged = (history: Iterable<HistoryLine>) =>
    judgeRun(plan, { lines: [...history], events });
  // Pretend that one acknowledged key of vm2 was missing when it was read back.
  const reads = lines.flatMap((it) =>
    it.type === "invoke" && it.f === "read" && it.key === "vm2.p5" ? it.op : [],
  );
  const lost = judged(
    lines.map((it) => (it.type === "ok" && reads.includes(it.op) ? { ...it, value: null } : it)),
  );
  t.match(lost, {
    verdict: "fail",
    lost: { acknowledged: 1 },
    vms: [{ verdict: "pass" }, { verdict: "fail" }],
  });
  t.match(lost.checks.find(({ name }) => name === "durability")?.why, /^vm2: /);
  t.not(judged(linesOfVm(lines, "vm1")).verdict, "pass", "a VM without operations cannot pass");
});

await t.test("a scenario with wrong VMs is refused before it runs", async (t) => {
  const twoFamilies = { a: { processor: "x64" }, b: { processor: "arm64" } };
  for (const [fields, message] of [
    [{ topology: { vms: 0 } }, /from 1 to 32/],
    [{ topology: { vms: [] } }, /must list 1 to 32 VMs/],
    [{ topology: { vms: [{ levl: 3 }] } }, /levl/],
    [{ topology: { vms: 3, hardware: { b: { memoryMiB: 8 } } } }, /host b lacks memory: vm3/],
    [{ level: 3, topology: { hardware: twoFamilies } }, /vm1 needs one processor family/],
    [{ steps: [{ ...KILL, vm: "vm3" }] }, /no VM "vm3"/],
    [{ steps: [{ atMs: 0, operator: "migrate", on: "a" }] }, /migrate must name one of the 2 VMs/],
    [{ expect: { vms: { db: { boots: 1 } } } }, /no VM "db"/],
  ] as const) {
    t.throws(
      () => planOf({ topology: { vms: 2 }, steps: [KILL], ...fields }),
      { message },
      String(message),
    );
  }
});

await t.test("the flags of up become the same topology", async (t) => {
  const specOf = (flags: Parameters<typeof vmFieldsOf>[0]) =>
    parseClusterSpec({ ...flags, ...vmFieldsOf(flags) }, { seed: 1, level: 2 });
  const { vms, hardware } = specOf({
    vms: "2",
    unprotected: "vm2",
    hardware: "b.memoryMiB=4,b.processor=arm64",
  });
  t.strictSame(vms, [{ protected: true }, { protected: false }]);
  t.strictSame(hardware, { b: { memoryMiB: 4, processor: "arm64" } });
  t.throws(() => specOf({ unprotected: "vm2" }), /no VM "vm2"/);
  t.throws(() => specOf({ hardware: "memory=4" }), /cannot read/);
  t.throws(() => specOf({ hardware: "b.memory=4" }), /memory/);
});

/** A run waits for the members of a compose guest, and its result and `status` say who is up. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { mock } from "node:test";
import t, { type Test } from "tap";
import { awaitMembers, type GuestRun, settleGuest } from "../../../../chaos/run/steps/guest-up.ts";
import { lateGuestNote } from "../../../../chaos/run/verdict/late-guest.ts";
import { memberAlerts, memberFacts, withMembers } from "../../../../chaos/uses/cluster/members.ts";
import { keepWritingBack } from "../../../../chaos/uses/cluster/write-back.ts";
import { checkMembers } from "../../../../harness/check/native/members.ts";
import { RECOVERY_SOURCE } from "../../../../harness/record/dr.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import type { Workload } from "../../../../harness/rig/rig.ts";
import { addSecret } from "../../../../harness/support/secrets.ts";
import { recordWith } from "../../../chaos/quick/verdict/settled.ts";

const event = (ms: number, source: string, what: string, fields = {}) =>
  ({ at: ms * 1_000, source, what, ...fields }) as RunEvent;
const faultAt = (ms: number) =>
  event(ms, "harness", "fault", {
    state: "injected",
    fault: "kill-host",
    target: "a",
    step: 1,
    atInjectUs: ms * 1_000,
  });

/** Changes of `worker`, as `<ms after the mount> <state> [<status>]`. */
type Life = readonly string[];
const STEADY: Life = ["10 started"];
const LOOP: Life = [0, 1, 2, 4, 8, 16, 32].flatMap((s) => [
  `${1_000 * s + 10} started`,
  `${1_000 * s + 500} restarting 1`,
]);

/** `app` serves 500 ms after the mount. */
function boot(ms: number, host: string, life: Life, traits: object = { hasCheck: false }) {
  const source = `host ${host}`;
  const change = (after: number, member: string, state = "", more = {}) =>
    event(ms + after, source, "guest-member", { member, state, ...more });
  const isReleased = !("hasCheck" in traits);
  return [
    event(ms, source, "guest-mounted"),
    change(1, "app", "waiting", isReleased ? {} : { hasCheck: false, isServing: true }),
    change(1, "worker", "waiting", traits),
    change(5, "app", "started"),
    change(500, "app", "listening"),
    event(ms + 500, source, "vm", { state: "announced", boot: `${ms}` }),
    ...life.map((line) => {
      const [after, state, status] = line.split(" ");
      return change(Number(after), "worker", state, status && { status: Number(status) });
    }),
  ].sort((left, right) => left.at - right.at);
}

/** A cluster whose events are known in advance. Its deadline is 20 s. */
function cluster(t: Test, script: readonly RunEvent[]) {
  const runDir = t.testdir({});
  writeFileSync(join(runDir, "b.guest.log"), "worker | locked\napp | hello\nworker | locked\n");
  const future = [...script].sort((left, right) => left.at - right.at);
  const events: RunEvent[] = [];
  let now = 0;
  const waitFor = async (isMet: () => boolean, deadline: number): Promise<boolean> => {
    for (; ; now += 10_000) {
      while ((future[0]?.at ?? Infinity) <= now) events.push(future.shift() as RunEvent);
      if (isMet() || now >= deadline) return isMet();
    }
  };
  const rig = {
    real: { runDir },
    now: () => now,
    events: () => events,
    isServed: () => true,
    report: (what: string, fields: object) =>
      events.push(event(now / 1e3, "harness", what, fields)),
    guestCache: { writeBack: async () => true, reportDamagedFiles: async () => undefined },
  };
  const plan = { deadlineMs: 20_000, topology: { bootDelayMs: 0 } };
  const run = { rig, plan, injections: { waitFor }, onProgress() {} } as unknown as GuestRun;
  /** Returns when the wait that begins at `ms` has ended. */
  const awaitFrom = async (ms: number, wait = awaitMembers): Promise<number> => {
    await waitFor(() => false, ms * 1_000);
    await wait(run);
    return now / 1_000;
  };
  return { events, awaitFrom, rig };
}

async function failover(t: Test, after: Life, { before = STEADY, hasCheck = false } = {}) {
  const { events, awaitFrom } = cluster(t, [
    ...boot(0, "a", before, { hasCheck }),
    faultAt(40_000),
    ...boot(41_000, "b", after, { hasCheck }),
  ]);
  const loadedAt = await awaitFrom(500);
  const endedAt = await awaitFrom(41_500);
  return { ...checkMembers(events, [{ ackedAt: 41_600_000 }]), loadedAt, endedAt };
}

await t.test("a member that the requests do not show must run for Docker's 10 s", async (t) => {
  t.match(await failover(t, STEADY), {
    checks: [{ verdict: "pass", why: "all 2 members are up" }],
    loadedAt: 10_010,
    endedAt: 51_010,
    warnings: { length: 0 },
    notes: { length: 0 },
  });
});

await t.test("one that the requests go through is up once it is ready", async (t) => {
  const life = ["10 started", "400 healthy"];
  const { awaitFrom } = cluster(t, boot(0, "a", life, { hasCheck: true, isServing: true }));
  t.equal(await awaitFrom(500), 500);
});

await t.test("one that exits once and then runs passes, and its time is given", async (t) => {
  t.match(await failover(t, ["10 started", "3000 restarting 1", "3100 started"]), {
    checks: [{ verdict: "pass" }],
    warnings: [/worker exited with status 1, and its restart policy started it again/],
    notes: [/worker, was back 4.1 s after the fault, which is 2.5 s after the first write/],
  });
  const late = await failover(t, ["18000 started"]);
  t.match(late, { checks: [{ verdict: "pass" }], endedAt: 69_000 }, "a start by the deadline");
});

const HEALTHY = { before: ["10 started", "900 healthy"], hasCheck: true };
for (const [life, why, options] of [
  [LOOP, /^On host b, worker kept restarting: 6 exits.* It last logged: locked$/],
  [["10 started", "9000 exited 3"], /worker exited with status 3. No restart policy/],
  [["10 left-down"], /worker was not started, since it has no restart policy$/],
  [[], /worker was still waiting/],
  [["21000 started"], /worker was still waiting/],
  [STEADY, /worker ran, but did not become healthy/, HEALTHY],
  [[...HEALTHY.before, "5000 unhealthy"], /worker failed its health check/, HEALTHY],
] as const) {
  await t.test(`a failover fails with: ${life.slice(0, 3).join(", ")}`, async (t) => {
    t.match((await failover(t, life, options)).checks, [{ verdict: "fail", why }]);
  });
}

await t.test("a member that was down before any fault is named, not blamed", async (t) => {
  const down = ["10 started", "900 exited 1"];
  t.match(await failover(t, down, { before: down }), {
    checks: [{ verdict: "pass" }],
    warnings: { 0: /^Before any fault, worker exited with status 1/, length: 1 },
    endedAt: 41_500,
  });
});

await t.test("one that keeps crashing fails, also without a fault", async (t) => {
  t.match(await failover(t, LOOP, { before: LOOP }), {
    checks: [{ verdict: "fail", why: /^Before any fault, worker kept restarting/ }],
    endedAt: 41_500,
  });
});

await t.test("after a crash, the run waits until the member has outlived it", async (t) => {
  const crashes = (count: number): Life => [
    "10 started",
    ...[12_000, 24_100, 36_200]
      .slice(0, count)
      .flatMap((ms) => [`${ms} restarting 1`, `${ms + 100} started`]),
  ];
  const resultOf = async (after: Life, before: Life, waitsFrom: number) => {
    const script = [...boot(0, "a", before), faultAt(15_000), ...boot(16_000, "b", after)];
    const { events, awaitFrom } = cluster(
      t,
      script.filter(({ at, source }) => source !== "host a" || at < 15e6),
    );
    const endedAt = await awaitFrom(waitsFrom);
    return { ...checkMembers(events).checks[0], endedAt };
  };
  const loop = { verdict: "fail", why: /worker kept restarting: 2 exits.*logged: locked$/ };
  t.match(await resultOf(crashes(3), STEADY, 29_000), { ...loop, endedAt: 40_100 });
  t.match(await resultOf(crashes(3), crashes(3), 16_500), loop, "first seen before the fault");
  t.match(await resultOf(crashes(1), STEADY, 29_000), { verdict: "pass", endedAt: 50_090 });
  t.match(await resultOf(STEADY, crashes(1), 16_500), { verdict: "pass", endedAt: 38_000 });
});

await t.test("a quoted log has the member's error, and no secret", async (t) => {
  const { events, awaitFrom, rig } = cluster(t, boot(0, "b", LOOP));
  addSecret("token-of-the-setup");
  const trace = [
    "Error: EEXIST, token-of-the-setup",
    "    at open",
    "  code: 1",
    "}",
    "Node.js v24",
  ];
  const log = trace.map((line) => `worker | ${line}\n`).join("");
  writeFileSync(join(rig.real.runDir, "b.guest.log"), log);
  await awaitFrom(500);
  t.match(checkMembers(events).checks, [
    { why: /logged: Error: EEXIST, \[secret\] \| Node.js v24$/ },
  ]);
});

await t.test("only a member that is merely slow gets the advice to wait longer", async (t) => {
  const noteOf = (life: Life) => {
    const events = [
      event(0, "harness", "guest"),
      faultAt(0),
      ...boot(1_000, "b", life),
      event(1_600, "switch s1", "announce", { state: "accepted", host: "b" }),
      event(9_000, "harness", "not-converged"),
    ];
    return lateGuestNote(recordWith({ events: events.sort((left, right) => left.at - right.at) }));
  };
  t.equal(noteOf(LOOP), "worker kept exiting on host b");
  t.match(noteOf(STEADY), /raise --deadline$/);
});

await t.test("a worker that ends itself just before the fault is still judged", async (t) => {
  const before = ["10 started", "35000 restarting 0", "35100 started"];
  t.match((await failover(t, LOOP, { before })).checks, [{ verdict: "fail" }]);
});

await t.test("a check that the first boot left out must pass after the failover", async (t) => {
  const never = await failover(t, STEADY, { hasCheck: true });
  t.match(never.checks, [{ verdict: "unknown", why: /did not become healthy.*had not run/ }]);
  const late = await failover(t, ["10 started", "15000 healthy"], { hasCheck: true });
  t.match(late, { checks: [{ verdict: "pass" }], endedAt: 56_000 });
});

await t.test("a member that fails twice after long runs keeps restarting", async (t) => {
  const slowLoop = (status: number, exits: number): Life => [
    "10 started",
    ...[12_000, 24_000]
      .slice(0, exits)
      .flatMap((ms) => [`${ms} restarting ${status}`, `${ms + 100} started`]),
  ];
  const verdictOf = async (after: Life, before = STEADY) => {
    const script = [...boot(0, "a", before), faultAt(40_000), ...boot(41_000, "b", after)];
    const { events, awaitFrom } = cluster(t, script);
    await awaitFrom(80_000);
    return checkMembers(events).checks[0]?.verdict;
  };
  t.equal(await verdictOf(slowLoop(1, 2)), "fail");
  t.equal(await verdictOf(slowLoop(1, 1)), "pass", "one exit");
  t.equal(await verdictOf(slowLoop(0, 2)), "pass", "a worker that ends itself");
  t.equal(
    await verdictOf(slowLoop(1, 2), slowLoop(1, 1)),
    "fail",
    "it did so before the fault too",
  );
});

await t.test(
  "a member whose exit ends the guest fails, although the next boot works",
  async (t) => {
    const ended = (ms: number, host: string) =>
      event(ms, `host ${host}`, "guest-exited", { why: "stale pid file" });
    const checksOf = async (script: readonly RunEvent[]) => {
      const { events, awaitFrom } = cluster(t, [...script, ...boot(43_000, "b", STEADY)]);
      await awaitFrom(44_000);
      return checkMembers(events).checks;
    };
    const first = [...boot(0, "a", STEADY), faultAt(40_000)];
    const failed = boot(41_000, "b", ["10 started", "900 exited 1"]);
    t.match(await checksOf([...first, ...failed, ended(42_000, "b")]), [
      { verdict: "fail", why: /worker exited with status 1.*ended the guest: stale pid file$/ },
    ]);
    const hit = [...boot(0, "a", ["10 started", "40100 exited 1"]), faultAt(40_000)];
    t.match(
      await checksOf([...hit, ended(40_200, "a")]),
      [{ verdict: "pass" }],
      "the fault hit it",
    );
  },
);

await t.test("each of several failovers counts, and is written back after a reply", async (t) => {
  const { events, awaitFrom, rig } = cluster(t, [
    ...boot(0, "a", STEADY),
    faultAt(11_000),
    ...boot(12_000, "b", LOOP.slice(0, 10)),
    faultAt(60_000),
    ...boot(61_000, "a", STEADY),
  ]);
  const probeStatus = () => ({ servedSince: rig.now() < 35e6 ? null : 35e6, settledTo: rig.now() });
  const settle = (run: GuestRun) => settleGuest(run, { probeStatus } as Workload, 1_000);
  t.equal(await awaitFrom(12_500, settle), 36_000, "the load writes again before the next fault");
  t.equal(await awaitFrom(40_000, settle), 40_000, "without a reboot, those writes stay at risk");
  t.match(
    events.filter(({ what }) => what === "written-back"),
    { 0: { at: 35e6 }, length: 1 },
  );
  await awaitFrom(61_500);
  t.match(checkMembers(events).checks, [{ verdict: "fail", why: /^On host b, worker/ }]);
});

await t.test("a guest that does not serve again gets no wait, and no pass", async (t) => {
  const resultOf = async (after: readonly RunEvent[]) => {
    const { events, awaitFrom, rig } = cluster(t, [
      ...boot(0, "a", STEADY),
      faultAt(20_000),
      ...after,
    ]);
    rig.isServed = () => false;
    t.equal(await awaitFrom(25_000), 25_000);
    return checkMembers(events).checks;
  };
  t.same(await resultOf([]), []);
  t.match(await resultOf(boot(21_000, "b", LOOP)), [{ verdict: "fail", why: /logged: locked$/ }]);
});

await t.test("at Level 3 the members stay up through a takeover", async (t) => {
  const { events, awaitFrom } = cluster(t, [
    event(0, "harness", "guest", { isCheckpointed: true }),
    ...boot(0, "a", STEADY),
    faultAt(20_000),
    event(20_200, "host b", "vm", { state: "announced", boot: "0" }),
  ]);
  t.equal(await awaitFrom(20_500), 20_500);
  t.match(checkMembers(events).checks, [{ verdict: "pass", why: "all 2 members" }]);
});

await t.test("a record that has no wait is judged by how it ends", async (t) => {
  const resultOf = (life: Life) =>
    checkMembers([...boot(0, "a", STEADY, {}), faultAt(3_000), ...boot(4_000, "b", life, {})]);
  const verdicts = [
    STEADY,
    ["10 started", "20 restarting 1", "120 started"],
    LOOP,
    ["10 started", "900 exited 1"],
    [],
  ].map((life) => resultOf(life).checks[0]?.verdict);
  t.same(verdicts, ["pass", "pass", "fail", "fail", "unknown"]);
  t.match(resultOf(["10 started", "900 completed"]).warnings, [/^worker exited with status 0/]);
  const job = [...boot(0, "a", ["20 completed"], {}), ...boot(4_000, "b", ["900 completed"], {})];
  t.same(checkMembers(job).warnings, [], "a skipped job");
});

type Vm = Parameters<typeof withMembers>[0];

await t.test("status tells the same", async (t) => {
  const statusAt = (ms: number, life: Life, active: string | null = "a") => {
    const events = boot(0, "a", life).filter(({ at }) => at <= ms * 1_000);
    const rig = { events: () => events, now: () => ms * 1_000 };
    const status = { vms: [withMembers({ active } as Vm, rig)] };
    return { ...memberFacts(status)[0], alerts: memberAlerts(status).flatMap((it) => it.details) };
  };
  const none = { length: 0 };
  t.match(statusAt(11_000, STEADY), { value: "2 of 2 up", tone: "pass", alerts: none });
  t.match(statusAt(1_000, STEADY), {
    detail: "app running, worker running (starting)",
    alerts: none,
  });
  t.match(statusAt(4_100, LOOP), { value: "1 of 2 up", alerts: ["worker running (3 exits)"] });
  t.match(statusAt(900, ["10 started", "20 exited 7"]), { alerts: ["worker exited (status 7)"] });
  t.match(statusAt(11_000, STEADY, null), { value: "0 of 2 up", tone: "fail" });
});

await t.test("status follows the members to the recovery site", async (t) => {
  const moved = event(9_000, RECOVERY_SOURCE, "guest-member", { member: "app", state: "healthy" });
  const events = [...boot(0, "a", STEADY), moved];
  const rig = { events: () => events, now: () => 9e6 };
  const vm = { active: null } as Vm;
  const active = { site: "recovery", host: "dr" } as const;
  t.match(withMembers(vm, rig, { active }).members, [{ name: "app", state: "healthy" }]);
  t.match(withMembers(vm, rig, { active: null }).members, [{ name: "app", state: "stopped" }]);
});

await t.test("a live cluster writes back every 30 s", async (t) => {
  mock.timers.enable({ apis: ["setInterval"] });
  const writeBack = mock.fn(async () => true);
  const stop = keepWritingBack({ writeBack });
  mock.timers.tick(61_000);
  stop();
  mock.timers.tick(61_000);
  mock.timers.reset();
  t.equal(writeBack.mock.callCount(), 2);
});

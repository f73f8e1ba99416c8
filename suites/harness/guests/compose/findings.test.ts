/** What results and `status` say about the members of a compose guest. */
import t from "tap";
import { memberAlerts, memberFacts, withMembers } from "../../../../chaos/uses/cluster/members.ts";
import type { AcknowledgedWrite } from "../../../../harness/check/durability/read-back.ts";
import { checkMembers } from "../../../../harness/check/native/members.ts";
import { describeUnflushed } from "../../../../harness/check/native/unflushed.ts";
import { memberStagesOf } from "../../../../harness/check/recovery/member-stages.ts";
import { NO_STAGES } from "../../../../harness/check/recovery/stages.ts";
import { RECOVERY_SOURCE } from "../../../../harness/record/dr.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { stagesOf } from "../../../../reports/model/stages.ts";

const event = (ms: number, what: string, fields = {}) =>
  ({ at: ms * 1_000, source: "host a", what, ...fields }) as RunEvent;
const change = (ms: number, member: string, state: string, more = {}) =>
  event(ms, "guest-member", { member, state, ...more });
const BOOT = [
  event(100, "guest-mounted"),
  change(110, "db", "started"),
  change(120, "app", "restarting", { status: 1 }),
  change(700, "db", "healthy"),
  change(710, "app", "started"),
  change(1_000, "app", "listening"),
  event(1_000, "vm", { state: "announced", boot: "first" }),
];
const EXIT = change(2_000, "app", "exited", { status: 7 });

await t.test("the stages name the members that a takeover waited for", async (t) => {
  const stages = { ...NO_STAGES, recoverMs: 900, ...memberStagesOf(BOOT, 100_000, 1_000_000) };
  const shown = stagesOf({ stages, measuredMs: 900 }, (ms) => `${ms} ms`).filter(
    ({ ms }) => ms !== null,
  );
  t.same(
    shown.map(({ text }) => text),
    ["application recovery 900 ms (db 600 ms, then app 300 ms)"],
  );
});

await t.test("a member that stays down fails a run, and one that restarts is named", async (t) => {
  t.match(checkMembers(BOOT), { checks: [{ verdict: "pass" }], warnings: { length: 0 } });
  t.match(checkMembers([...BOOT, EXIT]).checks, [
    { verdict: "fail", why: "app exited with status 7" },
  ]);
  t.match(checkMembers([...BOOT, change(2_000, "app", "restarting", { status: 7 })]), {
    checks: [{ verdict: "pass" }],
    warnings: [/app exited/],
  });
});

await t.test(
  "an exit with 0 after the start is named, unless a failover only skipped a job",
  async (t) => {
    const late = change(2_000, "mailer", "completed");
    t.match(checkMembers([...BOOT, late]).warnings, [/^mailer exited with status 0/]);
    t.same(checkMembers([change(50, "mailer", "completed"), ...BOOT, late]).warnings, []);
  },
);

await t.test("status lists the members of the active host", async (t) => {
  const statusAfter = (events: readonly RunEvent[], active: string | null = "a") => ({
    vms: [
      withMembers(
        {
          vm: "vm1",
          level: 2,
          active,
          redundant: true,
          resyncPercent: null,
          clients: [],
          hosts: [],
        },
        { events: () => events },
      ),
    ],
  });
  t.match(memberFacts(statusAfter(BOOT)), [
    { value: "2 of 2 up", detail: "db healthy, app running" },
  ]);
  t.match(memberFacts(statusAfter(BOOT, null)), [{ value: "0 of 2 up" }]);
  t.same(memberAlerts(statusAfter(BOOT)), []);
  t.match(memberAlerts(statusAfter([...BOOT, EXIT])), [{ details: ["app exited (status 7)"] }]);
});

await t.test("a loss names only the volumes that were seen without a flush", async (t) => {
  const write = (ms: number, kind = "lost") =>
    ({
      operation: { invokedAt: (ms - 20) * 1_000 },
      ackedAt: ms * 1_000,
      outcome: { kind },
    }) as AcknowledgedWrite;
  const period = (ms: number, blocks?: number[]) =>
    event(ms, "guest-io", { spanUs: 250_000, bytes: 4_096, blocks });
  const events = [
    ...[period(250, [1, 2]), period(500, [1]), period(750)],
    event(5_000, "guest-volume", { name: "data", members: ["db"], advice: "A", blocks: [1] }),
    event(5_000, "guest-volume", { name: "files", members: ["app"], advice: "B", blocks: [2] }),
    event(5_000, "guest-volume", { name: "app", isLayer: true, advice: "B", blocks: [] }),
  ];
  const unseen = [100, 260, 600, 800].map((ms) => write(ms));
  t.same(describeUnflushed(events, [...unseen, write(400)]), [
    "The volume files of app had no flush while 1 of the 5 lost writes were acknowledged. B.",
  ]);
  t.match(describeUnflushed(events, unseen), [
    /^No volume was seen.*outside the volumes of app had none/,
  ]);
  t.same(describeUnflushed(events, [write(400, "kept")]), []);
});

await t.test("status follows the members to the recovery site", async (t) => {
  const events = [...BOOT, change(9_000, "db", "healthy", { source: RECOVERY_SOURCE })];
  const vm = { active: null } as Parameters<typeof withMembers>[0];
  const rig = { events: () => events };
  const active = { site: "recovery", host: "dr" } as const;
  t.same(withMembers(vm, rig, { active }).members, [{ name: "db", state: "healthy" }]);
  t.same(withMembers(vm, rig, { active: null }).members, [{ name: "db", state: "stopped" }]);
});

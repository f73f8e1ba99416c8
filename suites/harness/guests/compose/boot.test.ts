/** What `init` and a result say about the boot of a compose guest, and about one that fails. */
import t from "tap";
import { endedGuestAlerts } from "../../../../chaos/uses/cluster/alerts/failing-guests.ts";
import { describeBoot, remarksOnBoot } from "../../../../harness/check/native/boot.ts";
import { checkGuestStart } from "../../../../harness/check/native/guest-start.ts";
import { restartsAfter, startsAfterReboot } from "../../../../harness/docker/restart-policy.ts";
import { bootPlanOf } from "../../../../harness/guests/compose/manifest/boot-plan.ts";
import { manifestOf } from "../../../../harness/guests/compose/plan/launch.ts";
import { planPorts } from "../../../../harness/guests/compose/plan/ports.ts";
import { chooseMembers } from "../../../../harness/guests/compose/read/members.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { minorIfRoutine } from "../../../../reports/model/routine.ts";
import { guestOf, POSTGRES } from "../../../support/compose-guest.ts";

type Services = Record<string, object>;

const ALWAYS = { restart: "always" };
const checked = (interval: string, more = {}): object => ({
  healthcheck: { test: ["CMD", "true"], interval, ...more },
});
const after = (name: string, condition: string, more = {}): object => ({
  depends_on: { [name]: { condition: `service_${condition}`, ...more } },
});
const event = (ms: number, what: string, fields = {}): RunEvent =>
  ({ at: ms * 1_000, source: "host a", what, ...fields }) as RunEvent;

function manifestWith(services: Services, options = {}): ReturnType<typeof manifestOf> {
  const guest = chooseMembers(guestOf(services, { images: { db: POSTGRES } }), options);
  return manifestOf(guest, planPorts(guest, "", []));
}

const SHOP = {
  db: checked("10s"),
  schema: after("db", "healthy"),
  app: { ...ALWAYS, ...checked("1m"), ...after("schema", "completed_successfully") },
  proxy: { restart: "on-failure", expose: ["80"], ...after("app", "healthy") },
  assets: {},
};

await t.test("one line names the services that a reboot under Docker would affect", async (t) => {
  const lineOf = (services: Services, options = {}): readonly string[] =>
    describeBoot(bootPlanOf(manifestWith(services, options)));
  t.same(lineOf(SHOP), [
    "A takeover boots as `docker compose up` does. After a real reboot, Docker leaves db, assets down (no restart policy), and ignores the depends_on of app, proxy. To test that, add --option boot=docker.",
  ]);
  t.match(lineOf(SHOP, { boot: "docker" }), [
    /^A takeover boots as Docker does.*leaves db, assets/,
  ]);
  const unaffected = { seed: {}, db: { ...ALWAYS, ...after("seed", "completed_successfully") } };
  t.same(lineOf(unaffected), []);
  t.same(lineOf(unaffected, { boot: "docker" }), [
    "A takeover boots as Docker does after a reboot.",
  ]);
});

await t.test("a result states the boot once the guest has rebooted", async (t) => {
  const remarksOf = (services: Services, boots: number): ReturnType<typeof remarksOnBoot> => {
    const plan = bootPlanOf(manifestWith(services));
    const events = [
      event(1, "guest-boot", plan),
      event(2, "guest-member", { member: "assets", state: "completed" }),
      event(3, "vm", { state: "announced", boot: "first" }),
      event(4, "guest-boot", plan),
    ];
    return remarksOnBoot(events.slice(0, 2 + boots));
  };
  t.same(remarksOf(SHOP, 1), { warnings: [], notes: [] });
  const { warnings, notes } = remarksOf(SHOP, 2);
  t.match(warnings, [/Docker leaves db down/], "a member that has completed is a job");
  t.match(notes, [/add up to 70 s to a boot \(db 10 s, then app 60 s\)/]);
  t.ok(minorIfRoutine({ label: "note", value: notes[0] ?? "" }).isMinor, "only with --verbose");
  const kept = remarksOf(
    { ...SHOP, db: { ...ALWAYS, ...checked("9s", { start_period: "1m" }) } },
    2,
  );
  t.same(kept.warnings, []);
  t.match(kept.notes, [/Docker ignores the depends_on of app, proxy/, /\(db 5 s, then/]);
});

await t.test("Docker's boot follows its restart policies, and Level 3 refuses it", async (t) => {
  const policies = ["", "no", "always", "unless-stopped", "on-failure", "on-failure:3"];
  t.same(policies.filter(startsAfterReboot), policies.slice(2));
  t.same(
    policies.filter((policy) => restartsAfter(policy, 0)),
    ["always", "unless-stopped"],
  );
  t.equal(manifestWith(SHOP).boot, undefined);
  t.throws(() => chooseMembers(guestOf(SHOP), { boot: "docker" }, 3), /does not apply at Level 3/);
});

await t.test(
  "a health check does not rule out a job, and no boot waits for its exit",
  async (t) => {
    const { members } = manifestWith({
      db: after("setup", "healthy"),
      setup: checked("1s"),
      certificates: checked("1s"),
      kept: { ...checked("1s"), ...ALWAYS },
      extras: {},
      app: after("extras", "completed_successfully", { required: false }),
    });
    t.same(Object.fromEntries(members.map(({ name, job }) => [name, job])), {
      setup: "likely",
      db: "no",
      certificates: "maybe",
      kept: "no",
      extras: "likely",
      app: "maybe",
    });
    t.match(members.slice(-2), [{ isAwaited: false }, { optionalNeeds: ["extras"] }]);
  },
);

await t.test("the remedy of a failed boot reaches the result and status", async (t) => {
  const failed = event(2, "guest-failed", { code: "storage", hint: "Make room." });
  const notStarted = event(9, "guest-not-started", { cause: "exit", why: "it did not start" });
  t.match(checkGuestStart([failed, notStarted]), [{ why: /it did not start\. Make room\.$/ }]);
  t.match(
    checkGuestStart([failed, event(5, "guest-mounted"), notStarted]),
    [{ why: /it did not start$/ }],
    "not that of an earlier boot",
  );
  t.same(endedGuestAlerts({ events: () => [failed] }), [
    { code: "guest-failed", details: ["host a: storage"], hint: "Make room." },
  ]);
  const served = event(3, "vm", { state: "announced" });
  t.same(endedGuestAlerts({ events: () => [failed, served] }), []);
});

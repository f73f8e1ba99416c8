/** What Level 3 refuses of a compose guest, and what it blames on the emulator. */

import t from "tap";
import {
  checkExpectations,
  sumUpExpectations,
} from "../../../../chaos/run/verdict/expectations.ts";
import { sharesOfDowntime } from "../../../../harness/check/timeline/emulator-time.ts";
import { chooseMembers } from "../../../../harness/guests/compose/read/members.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import { eventsFromSchema1 } from "../../../../harness/record/upgrade/events.ts";
import { PLAN, recordWith, settled } from "../../../chaos/quick/verdict/settled.ts";
import { guestOf } from "../../../support/compose-guest.ts";

await t.test("a member must find all that it needs in the VM", async (t) => {
  const needs = (name: string) => ({ depends_on: { [name]: { condition: "service_started" } } });
  const services = { web: needs("app"), app: needs("db"), db: {} };
  const partial = guestOf(services, { listed: ["web"] });
  t.throws(() => chooseMembers(partial, {}, 3), {
    message: /web depends on app, but at Level 3/,
    hint: /--guest '\.\/compose\.yml#web,db,app'\n/,
  });
  const whole = guestOf(services, { listed: ["web", "db", "app"] });
  t.equal(chooseMembers(whole, {}, 3).members.length, 3);
  const images = new Map(
    whole.members.map(({ name, image }) => [name, { ...image, architecture: "arm64" }]),
  );
  t.throws(() => chooseMembers({ ...whole, images }, {}, 3), /db has an image for arm64/);
  t.equal(chooseMembers({ ...whole, images }, {}, 2).members.length, 3);
});

const event = (ms: number, source: string, what: string, fields = {}) =>
  ({ at: ms * 1_000, source, what, ...fields }) as RunEvent;
const serves = (ms: number, host: string) => [
  event(ms, `host ${host}`, "vm", { state: "announced", boot: "first" }),
  event(ms, "switch s1", "announce", { state: "accepted", host }),
];
const setup = { failoverMs: 400, failureTimeoutMs: 200, hostsVms: true, isEmulated: true };
type Request = readonly [sentMs: number, endedMs: number, error?: string, heldMs?: number];

/** One report every 2 s, with these shares. */
const loadFrom = (ms: number, shares: readonly number[]) =>
  shares.map((busyShare, index) =>
    event(ms + 2_000 * (index + 1), "host b", "guest-load", { busyShare }),
  );

/** Host a dies at 1 s. A request of the baseline takes 50 ms. */
function verdictOf(
  takeoverMs: number,
  requests: readonly Request[],
  resets = 0,
  load = [1, 1, 1, 0],
) {
  const events = [
    event(0, "harness", "guest", { isCheckpointed: true }),
    ...serves(0, "a"),
    event(1_000, "harness", "exit", { process: "a" }),
    ...serves(takeoverMs, "b"),
    ...loadFrom(takeoverMs, load),
    event(60_000, "switch s1", "sessions-reset", { count: resets }),
  ];
  const all: Request[] = [[100, 150], ...requests];
  const lines = [
    { type: "phase", phase: "calm", at: 0 },
    { type: "phase", phase: "fault", at: 900_000 },
    ...all.flatMap(([sent, ended, error, heldMs = 0], op) => [
      { type: "invoke", op, at: sent * 1_000 },
      {
        type: error ? "info" : "ok",
        op,
        at: ended * 1_000,
        ...(error && { error }),
        details: { heldUs: 1_000 * heldMs },
      },
    ]),
  ].sort((left, right) => left.at - right.at) as HistoryLine[];
  const parts = checkExpectations({
    bed: "compose",
    expect: { unserved: 0, resets: 0 },
    events,
    faults: [{ target: "a", at: 1e6 }],
    recovery: [],
    operations: { ok: 1, fail: 0, info: requests.filter(([, , error]) => error).length },
  });
  return sumUpExpectations(settled(parts, { setup, lines, events }))[0]?.verdict;
}

await t.test("only a wait for the VM makes a failed request unknown", async (t) => {
  const later: Request = [20_000, 20_050];
  const held: Request = [1_000, 6_000];
  t.equal(verdictOf(1_200, [held, later]), "pass");
  t.equal(verdictOf(1_200, [held, [3_000, 3_010, "503"], later]), "unknown", "shed load");
  t.equal(verdictOf(1_200, [held, [3_000, 3_010, "500"], later]), "fail", "an error beside a wait");
  t.equal(
    verdictOf(1_200, [[1_000, 6_000, "TIMEOUT"], [3_000, 3_040], later]),
    "fail",
    "a dropped request",
  );
  t.equal(verdictOf(1_200, [[1_000, 6_000, "TIMEOUT"], later]), "unknown", "the client gave up");
  t.equal(verdictOf(1_200, [[1_000, 6_000, "503"], later]), "unknown", "the application gave up");
  t.equal(verdictOf(9_000, [[1_000, 6_000, "TIMEOUT"], later]), "fail", "the hosts were late");
  t.equal(verdictOf(1_200, [[3_000, 3_040, "500"], later]), "fail", "a prompt error");
  t.equal(
    verdictOf(1_200, [held, [1_250, 6_040, "500", 4_750], later]),
    "fail",
    "also if held back",
  );
  t.equal(verdictOf(1_200, [[1_000, 6_000, "ECONNRESET"], later]), "fail", "a reset");
  t.equal(verdictOf(1_200, [[1_000, 6_000, "503"], later], 1), "fail", "a reset behind it");
  const timeout: Request = [1_000, 6_000, "TIMEOUT"];
  t.equal(verdictOf(1_200, [timeout]), "unknown", "it stayed busy");
  t.equal(verdictOf(1_200, [timeout], 0, [0, 0, 0]), "fail", "it never replied again");
  t.equal(verdictOf(1_200, [timeout, later], 0, [0.1, 0.1, 0.1]), "fail", "it hung in an idle VM");
  t.equal(verdictOf(1_200, [timeout], 0, [1]), "fail", "it froze while it was busy");
});

await t.test("the emulator owns as much of a wait as the VM reports to be busy", async (t) => {
  const ownedMs = (reports: readonly RunEvent[], [sent, ended]: Request = [0, 30_000]) => {
    const events = [
      event(0, "harness", "guest", { isCheckpointed: true }),
      ...serves(0, "b"),
      ...reports,
      event(40_000, "harness", "teardown"),
    ];
    const lines = [
      { type: "invoke", op: 1, at: 1_000 * sent },
      { type: "ok", op: 1, at: 1_000 * ended },
    ] as HistoryLine[];
    const spans = recordWith({ setup, lines, events }).timeline("emulation");
    return spans.reduce((sum, { from, to, share = 1 }) => sum + (share * (to - from)) / 1_000, 0);
  };
  t.equal(ownedMs([]), 0, "no evidence");
  t.equal(ownedMs(loadFrom(0, [1, 0.5, 0, 0])), 3_000);
  t.equal(ownedMs(loadFrom(0, [0.3, 0.3, 0.3])), 0, "background work beside a hang");
  t.equal(ownedMs(loadFrom(0, [0.25]), [100, 400]), 300, "a short wait in a mostly idle period");
  t.equal(ownedMs(loadFrom(0, [1])), 2_000, "nothing after the last report");
  t.equal(ownedMs([...loadFrom(0, [1]), ...loadFrom(27_000, [1])]), 8_000, "a late report");
  const changes = [true, false].map((isBusy, index) =>
    event(6_000 + 10_000 * index, "host b", "guest-load", { isBusy }),
  );
  t.equal(ownedMs(eventsFromSchema1(changes)), 16_000, "release 0.10.0 reported only changes");
});

await t.test("the wait for a lost or distant standby is not the emulator's", async (t) => {
  const events = [
    event(0, "harness", "guest", { isCheckpointed: true }),
    ...serves(0, "a"),
    event(1_000, "harness", "fault", {
      state: "injected",
      fault: "kill-host",
      target: "b",
      atInjectUs: 1e6,
      step: 1,
    }),
    event(1_700, "host a", "page", { right: "sole", gen: "g", n: 2 }),
    ...loadFrom(0, [1]),
    event(9_000, "harness", "teardown"),
  ];
  const lines = [
    { type: "invoke", op: 1, at: 1_100_000 },
    { type: "ok", op: 1, at: 1_800_000 },
  ] as HistoryLine[];
  const plan = { ...PLAN, topology: { ...PLAN.topology, linkDelayMs: 20 } };
  const { timeline } = recordWith({ plan, setup, lines, events });
  t.same(timeline("emulation"), [{ from: 1_700_000, to: 1_760_000, share: 1, cause: "emulation" }]);
  t.same(timeline("failover"), [{ from: 1e6, to: 1_700_000, cause: "failover" }]);
});

await t.test("a downtime is the pair's until the VM runs, and then the emulator's", async (t) => {
  const sharesOf = (load: readonly number[], downtimeMs: number) => {
    const events = [
      event(0, "harness", "guest", { isCheckpointed: true }),
      ...serves(0, "a"),
      event(1_000, "harness", "exit", { process: "a" }),
      ...serves(1_600, "b"),
      event(1_800, "host b", "guest-resumed"),
      ...loadFrom(1_800, load),
      event(9_000, "harness", "teardown"),
    ];
    const lines = [
      { type: "invoke", op: 1, at: 1_100_000 },
      { type: "ok", op: 1, at: 3_800_000 },
    ] as HistoryLine[];
    const { timeline } = recordWith({ setup, lines, events });
    return sharesOfDowntime(timeline, { from: 1e6, to: 3.8e6 }, 1_000 * downtimeMs);
  };
  t.same(sharesOf([1], 2_900), { pairMs: 800, emulatorMs: 2_000 });
  t.same(sharesOf([0.1], 2_900), { pairMs: 800, emulatorMs: 0 }, "a hang in an idle VM is neither");
  t.same(sharesOf([1], 2_500), { pairMs: 800, emulatorMs: 1_700 }, "they never exceed it");
});

await t.test("an engine of another architecture is refused before its images", async (t) => {
  const guest = guestOf({ db: {} });
  const on = (enginePlatform: string) => ({ ...guest, enginePlatform });
  t.throws(() => chooseMembers(on("linux/arm64"), {}, 3), /this one runs on linux\/arm64/);
  t.equal(chooseMembers(on("linux/arm64"), {}, 2).level, 2);
  t.equal(chooseMembers(on("linux/amd64"), {}, 3).level, 3);
});

/** The aims of a series hit each flush of a write, and fall back to a random instant. */
import t from "tap";
import { aimOf, describeAim } from "../../../harness/check/native/aimed-crash.ts";
import { asRunEvent, eventsNamed } from "../../../harness/record/events.ts";
import { aimAt } from "./aimed-guest.ts";

const HASH = [400, "user", "profile", "reply"];
const JOB = [5, "order", "reply", 900, "done-", "result"];
const FOURTEEN = Array.from({ length: 14 }, (_, index) => `commit${index + 1}`);

await t.test("each flush is hit alone, and then under the crowd", async (t) => {
  const { crashes, events, isLeftRunning } = await aimAt({ write: HASH }, 10);
  t.same(crashes.slice(0, 2), ["user", "profile"]);
  t.same(
    eventsNamed(events, "aimed").map(({ flush, flushes, isAlone }) => [flush, flushes, isAlone]),
    [1, 2, 1, 2, 1].map((flush, index) => [flush, 2, index < 2]),
  );
  t.same(
    eventsNamed(events, "aim-pause")
      .map(({ toAtUs }) => toAtUs)
      .slice(0, 2),
    eventsNamed(events, "aimed")
      .map(({ atInjectUs }) => atInjectUs)
      .slice(0, 2),
    "a pause ends with its fault",
  );
  t.ok(isLeftRunning);
});

await t.test("so are those of background work, and each of 14", async (t) => {
  t.same((await aimAt({ write: JOB }, 8)).crashes, ["order", "order", "done-", "result"]);
  t.same((await aimAt({ write: [...FOURTEEN, "reply"] }, 28)).crashes, FOURTEEN);
});

await t.test("so is the moment between a reply and the flush that it promises", async (t) => {
  const { crashes, events } = await aimAt({ write: [400, "reply", 1, "user", "profile"] }, 6);
  const [first] = eventsNamed(events, "aimed");
  const aim = aimOf({ at: first?.atInjectUs ?? 0 }, events);
  t.equal(aim && describeAim(aim), "after the write's reply, and before its first flush");
  t.same(crashes, ["nothing", "user", "profile"]);
});

await t.test("a write that takes another course has its new points hit", async (t) => {
  const longer = await aimAt({ write: HASH, laterWrite: ["audit-", ...HASH] }, 8);
  t.same(longer.crashes, ["user", "audit-", "user", "profile"]);
  const shorter = await aimAt({ write: HASH, laterWrite: [400, "both", "reply"] }, 4);
  t.match(eventsNamed(shorter.events, "aimed"), [{ isAlone: true }, { isAlone: true, flushes: 1 }]);
});

await t.test("idle flushes do not use up the aims", async (t) => {
  for (const idleMs of [23, 53, 1_010, 2_900]) {
    const hash = await aimAt({ write: HASH, idleMs }, 10);
    const job = await aimAt({ write: JOB, idleMs }, 10);
    for (const commit of ["user", "profile"]) t.ok(hash.crashes.includes(commit), `${idleMs} ms`);
    for (const commit of ["order", "done-", "result"])
      t.ok(job.crashes.includes(commit), `${commit}, ${idleMs} ms`);
  }
});

await t.test("among idle flushes, a write's own are numbered as they are alone", async (t) => {
  const write = [400, "account", "key-", "reply"];
  const { crashes, events } = await aimAt({ write, idleMs: 167 }, 4);
  t.same(crashes, ["account", "key-"]);
  t.match(
    eventsNamed(events, "aimed"),
    [1, 2].map((flush) => ({ flush, flushes: 2 })),
  );
});

await t.test("too few aims go to the narrow windows, and differ by seed", async (t) => {
  const write = ["wide1", 300, ...FOURTEEN.slice(0, 4), "wide2", 300, "reply"];
  const hit = new Set<string>();
  for (let seed = 1; seed <= 8; seed += 1)
    for (const commit of (await aimAt({ write, seed }, 4)).crashes) hit.add(commit);
  t.same([...hit].sort(), FOURTEEN.slice(0, 4));
});

await t.test("a fault that cannot be aimed is random, and the load goes on", async (t) => {
  const cases = {
    "no flush": { write: [5, "reply"] },
    "a write that fails": { write: [5, "user", "fail"] },
    "a host that cannot watch": { write: HASH, canWatch: false },
    "a fault of the standby": { write: HASH, step: { on: "standby" } },
    "a fault that leaves the guest": { write: HASH, step: { fault: "kill-quorum", on: "quorum" } },
  };
  for (const [name, guest] of Object.entries(cases)) {
    const { crashes, events, isLeftRunning } = await aimAt(guest, 4);
    t.same([crashes, eventsNamed(events, "aimed")], [["random", "random"], []], name);
    t.ok(isLeftRunning, name);
  }
});

await t.test("the wait of a lone write that fails is no pause", async (t) => {
  const { events } = await aimAt({ write: [1_500, "fail"] }, 2);
  const sentAt = eventsNamed(events, "flush-watch").at(-1)?.at;
  t.match(eventsNamed(events, "aim-pause"), [{ toAtUs: sentAt, stoppedAtUs: Number }]);
});

await t.test("the record says after which flush a fault came", async (t) => {
  const { events } = await aimAt({ write: HASH }, 6);
  const [first = 0, , third = 0] = eventsNamed(events, "aimed").map((it) => it.atInjectUs);
  const files = { source: "harness", what: "aimed-files", files: ["a\u001b.db", "b", "c"] };
  const named = [...events, asRunEvent({ at: 0, ...files, atInjectUs: first })];
  const phraseOf = (at: number): string | undefined => {
    const aim = aimOf({ at }, named);
    return aim && describeAim(aim);
  };
  t.match(phraseOf(first), /^after the write's flush 1 of 2, to a\\\w+\.db and 2 other files$/);
  t.equal(phraseOf(third), "between two flushes under load");
  t.equal(phraseOf(first + 1), undefined);
});

await t.test("a point stays open until a fault has met its hold", async (t) => {
  for (const [mishap, missed] of [
    [undefined, 0],
    ["no redundancy", 0],
    ["expiry", 1],
  ] as const) {
    const { events } = await aimAt({ write: HASH, ...(mishap && { mishap }) }, 6);
    const alone = eventsNamed(events, "aimed").filter(({ isAlone }) => isAlone);
    const flushes = alone.map(({ flush }) => Number(flush));
    t.same(
      flushes.sort((left, right) => left - right),
      [1, 2],
      `${mishap}`,
    );
    t.equal(eventsNamed(events, "aim-missed").length, missed, `${mishap}`);
  }
});

await t.test("an aim names its write, and that write's blocks among idle flushes", async (t) => {
  const write = [5, "order", "reply", 900, "result"];
  const { events, aimedAt, texts } = await aimAt({ write, idleMs: 167 }, 6);
  const aims = eventsNamed(events, "aimed");
  t.same(
    aims.map(({ blocks = [] }) => blocks.map((block) => texts[block])),
    ["order", "order", "result"].map((commit, index) => [`${commit} ${String(aimedAt[index])}`]),
  );
  t.same(
    aims.map(({ value }) => value),
    aimedAt,
  );
});

/** How a host turns the supervisor's reports into events. */
import t from "tap";
import { Members } from "../../../../node/native/members.ts";

function eventsOf(...lines: readonly string[]): readonly object[] {
  const events: object[] = [];
  const members = new Members((what, fields) => events.push({ what, ...fields }));
  for (const line of lines) members.take(line);
  return events;
}

await t.test("a member's events say what it is, and why it does not run", async (t) => {
  const what = "guest-member";
  t.strictSame(
    eventsOf(
      "member db waiting has-check is-serving",
      "member seed waiting is-job",
      "member db listening unawaited",
      "member db restarting 3",
      "member app left-down dependency db",
      "member web left-down restart-policy",
    ),
    [
      { what, member: "db", state: "waiting", hasCheck: true, isJob: false, isServing: true },
      { what, member: "seed", state: "waiting", hasCheck: false, isJob: true, isServing: false },
      { what, member: "db", state: "listening", isAwaited: false },
      { what, member: "db", state: "restarting", status: 3 },
      { what, member: "app", state: "left-down", cause: "dependency", dependency: "db" },
      { what, member: "web", state: "left-down", cause: "restart-policy" },
    ],
  );
});

await t.test("the first code of a boot gets its hint", async (t) => {
  const events = eventsOf("plan {", "failed member-left-down app", "failed supervisor");
  t.equal(events.length, 1);
  t.match(events[0], {
    what: "guest-failed",
    code: "member-left-down",
    member: "app",
    hint: "Give app `restart: unless-stopped`",
  });
});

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
      "member db waiting has-check",
      "member seed waiting is-job",
      "member db restarting 3",
      "member app left-down dependency db",
      "member web left-down restart-policy",
    ),
    [
      { what, member: "db", state: "waiting", hasCheck: true, isJob: false },
      { what, member: "seed", state: "waiting", hasCheck: false, isJob: true },
      { what, member: "db", state: "restarting", status: 3 },
      { what, member: "app", state: "left-down", cause: "dependency", dependency: "db" },
      { what, member: "web", state: "left-down", cause: "restart-policy" },
    ],
  );
});

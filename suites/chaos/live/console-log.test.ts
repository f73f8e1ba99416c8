/** The web console lists events newest first, in whatever order the processes reported them. */
import t from "tap";
import { logOf } from "../../../chaos/live/console/activity.ts";
import type { RunEvent } from "../../../harness/record/types.ts";

await t.test("an event that arrives late takes its place by its time", (t) => {
  const events: RunEvent[] = [1, 3, 2].map((second) => ({
    at: second * 1_000_000,
    source: "host a",
    what: "alert",
    code: "link-down",
  }));
  const { detail } = logOf({ events: () => events });
  t.same(
    detail.map(({ at }) => at),
    [3, 2, 1],
  );
  t.end();
});

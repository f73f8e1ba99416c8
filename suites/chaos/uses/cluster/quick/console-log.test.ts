/** The web console lists events newest first, in whatever order the processes reported them. */
import t from "tap";
import { logOf } from "../../../../../chaos/uses/cluster/console/activity.ts";
import type { RunEvent } from "../../../../../harness/record/types.ts";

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

await t.test("a kill precedes its effects, although it is reported after them", (t) => {
  const kill = { fault: "kill-host", target: "a", state: "injected", atInjectUs: 1e6 } as const;
  const events: RunEvent[] = [
    { at: 2e6, source: "host b", what: "suspect", why: "every path is silent" },
    { at: 3e6, source: "harness", what: "fault", ...kill },
  ];
  t.match(logOf({ events: () => events }).story, [{ text: /loses contact/ }, { text: /killed/ }]);
  t.end();
});

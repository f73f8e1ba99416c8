/** Compaction bounds the event logs of a live cluster, and their readers keep the right state. */
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import t from "tap";
import { followVm } from "../../../../../harness/record/by-vm.ts";
import { eventFold } from "../../../../../harness/record/event-fold.ts";
import type { RunEvent } from "../../../../../harness/record/types.ts";
import { createReporter } from "../../../../../node/io/shared/process/reporter.ts";
import { compactEvents } from "../../../../../node/wire/compact-events.ts";

await t.test("a steady reader sees each event once, and a late one the state", async (t) => {
  let events: RunEvent[] = [{ at: 0, source: "host a", what: "state", derived: "duplex" }];
  const whole = { events: () => events };
  const ofVm = { events: followVm(whole.events, "vm1") };
  const countOf = eventFold(
    () => 0,
    (count) => count + 1,
  );
  const stateOf = eventFold(
    () => "",
    (state, event) => (event.what === "state" ? String(event.derived) : state),
  );
  for (let at = 1; at <= 1_000; at += 1) {
    if (at === 300) t.equal(stateOf(whole), "duplex");
    if (at === 500) events.push({ at, source: "host a", what: "state", derived: "simplex" });
    events.push({ at, source: "host a", what: "session", vm: `vm${1 + (at % 2)}` });
    if (at % 50 === 0) events = compactEvents(events, 10, (event) => event);
    countOf(whole);
    countOf(ofVm);
  }
  t.same([countOf(whole), countOf(ofVm), stateOf(whole)], [1_002, 502, "simplex"]);
  t.same([events.length, ofVm.events().length], [13, 7]);
});

await t.test("a restarted controller gets a host's state after a flood of events", async (t) => {
  const reporter = createReporter(join(t.testdir(), "log"));
  reporter.event("state", {});
  for (let count = 0; count < 7_000; count += 1) reporter.event("dr-lag", {});
  reporter.event("ended", {});
  const replayed: string[] = [];
  reporter.follow(({ what }) => replayed.push(what));
  for (let turn = 0; turn < 20; turn += 1) await setImmediate();
  t.same([...new Set(replayed)], ["state", "dr-lag", "ended"]);
  t.ok(replayed.length < 4_100);
});

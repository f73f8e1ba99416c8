/**
 * The story is the report's list of events in plain sentences. It starts at the fault, includes
 * every problem, and leaves out routine events and protocol detail.
 */
import t from "tap";
import { asRunEvent } from "../../harness/record/events.ts";
import { eventLines } from "../../harness/record/reader.ts";
import { timelineOf } from "../../reports/model/timeline.ts";

const textsOf = (events: Parameters<typeof timelineOf>[0]) =>
  timelineOf(events).story.map(({ text }) => text);

await t.test("a failover starts at its fault", async (t) => {
  const story = textsOf([...eventLines("suites/reports/fixtures/run-0.1.0/events.ndjson")]);
  t.equal(story[0], "Fault: b is killed (kill-host).");
  const order = ["asks the quorum service", "boots the VM", "sends clients to host a"].map(
    (words) => story.findIndex((text) => text.includes(words)),
  );
  t.same(
    order,
    order.toSorted((left, right) => left - right),
  );
  t.notOk(order.includes(-1));
  t.notMatch(story.join("\n"), /sole|ceded|simplex|duplex|gen \d|D\d+/);
});

await t.test("every problem is told, and no routine event", async (t) => {
  const events = [
    { source: "harness", what: "fault", fault: "constructor", target: "a", state: "injected" },
    { source: "host a", what: "guest-io", flushes: 1 },
    { source: "host a", what: "toString" },
    { source: "switch s1", what: "announce", state: "accepted", host: "a" },
    { source: "switch s1", what: "announce", state: "accepted", host: "a" },
    { source: "harness", what: "exit", process: "a", status: 1, signal: null, expected: false },
  ].map((fields, at) => asRunEvent({ at, ...fields }));
  t.same(textsOf(events), [
    "Fault: constructor of a.",
    "Switch s1 sends clients to host a.",
    "a ended with status 1, unexpectedly.",
  ]);
});

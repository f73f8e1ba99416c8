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
  t.equal(story[0], "Fault 1: b is killed (kill-host).");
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

await t.test("the timeline and the events number the faults as a check does", async (t) => {
  const fault = { source: "harness", what: "fault", fault: "kill-host", state: "injected" };
  // The first injection is confirmed last.
  const events = [
    asRunEvent({ ...fault, at: 30, atInjectUs: 20, target: "b" }),
    asRunEvent({ ...fault, at: 40, atInjectUs: 10, target: "a" }),
  ];
  const numbers = timelineOf(events).faults.map(({ label, number }) => `${number}: ${label}`);
  t.same(numbers.toSorted(), ["1: kill-host of a", "2: kill-host of b"]);
  t.same(textsOf(events).toSorted(), [
    "Fault 1: a is killed (kill-host).",
    "Fault 2: b is killed (kill-host).",
  ]);
});

await t.test("a resync starts at one time in the timeline and in the events", async (t) => {
  const { states, story } = timelineOf([
    asRunEvent({ at: 1_540_000, source: "host b", what: "state", derived: "resync-source" }),
    asRunEvent({ at: 2_546_000, source: "host b", what: "resync", state: "started" }),
  ]);
  t.match(states.at(-1), { state: "resync-source", from: 1.54 });
  t.match(story, [
    { at: 1_540_000, text: "Host b is now resync source." },
    { at: 2_546_000, text: "Host b starts to copy blocks to its peer." },
  ]);
});

await t.test("a pool's claim names no quorum service", async (t) => {
  const claim = { at: 1, source: "host a", what: "claim", state: "sent", vm: "vm1", gen: "1" };
  t.same(textsOf([asRunEvent(claim)]), ["Host a claims the VM on the shared storage (vm1)."]);
});

/**
 * Tests three checks on hand-built events, most with a correct variant as a control: the time until
 * redundancy returns (`redundancyMeter`), that only an operator decides which copy survives
 * (`checkChoices`), and that one host serves at a time (`checkOneRunner`).
 *
 * A `state` event gives a host's state, where `duplex` means redundant. A `page` event means that a
 * host persisted its metadata, where `right: "sole"` means standalone and `n` is the generation
 * number. An `asked` event is an operator's command.
 */
import t from "tap";
import { checkChoices } from "../../../../harness/check/pair/choices.ts";
import { checkOneRunner } from "../../../../harness/check/pair/one-runner.ts";
import { redundancyMeter } from "../../../../harness/check/recovery/redundancy.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { splitEvents } from "./split-record.ts";

const state = (at: number, host: string, derived: string): RunEvent => ({
  at,
  source: `host ${host}`,
  what: "state",
  derived,
});

await t.test(
  "a pair that was not redundant at the fault is not reported as always redundant",
  (t) => {
    const events = [
      ...[state(10, "a", "duplex"), state(10, "b", "duplex")],
      ...[state(1_000, "a", "joining"), state(1_000, "b", "joining")],
      ...[state(3_002_000, "a", "duplex"), state(3_002_000, "b", "duplex")],
    ];
    const fault = { fault: "delay-link", target: "a", at: 2_000 };
    t.equal(redundancyMeter(events, Infinity)(fault, Infinity).redundantMs, 3_000);
    t.end();
  },
);

await t.test("events of different hosts may be recorded out of time order", (t) => {
  const sole: RunEvent = {
    ...{ at: 3_000, source: "host a", what: "page", right: "sole", gen: "6", n: 6, copy: "ahead" },
  };
  const command = {
    at: 2_000,
    source: "harness",
    what: "asked",
    op: "resolve",
    on: "a",
    keep: "b",
  } as const;
  const [early, stop, also] = [
    state(999, "b", "joining"),
    state(1_000, "a", "stopped"),
    state(1_001, "b", "stopped"),
  ];
  t.match(checkChoices([early, stop, also, command, sole])[0], { verdict: "fail" });
  t.match(
    checkChoices([stop, early, also, command, sole])[0],
    { verdict: "fail" },
    "b's earlier event is recorded later",
  );
  t.end();
});

await t.test("a halted host that goes standalone without a command fails", (t) => {
  const stopped = [state(1_000, "a", "stopped"), state(1_000, "b", "stopped")];
  const page = { source: "host a", what: "page", gen: "6", n: 6 } as const;
  const alone = { ...page, at: 3_000, right: "sole", copy: "ahead" };
  t.match(checkChoices([...stopped, alone]), [{ verdict: "fail" }]);
  t.same(checkChoices([...stopped, { ...alone, right: "open" }]), []);
  t.end();
});

await t.test("hosts that resolve a split brain without a command fail", (t) => {
  t.match(checkChoices(splitEvents({ resolvedAt: 350_000 })), [{ verdict: "fail" }]);
  t.same(checkChoices(splitEvents()), []);
  t.end();
});

await t.test("a stale standalone snapshot may be discarded without a command", (t) => {
  const page = (at: number, host: string, right: string, n: number): RunEvent => ({
    ...{ at, source: `host ${host}`, what: "page", right, gen: `${host}${n}`, n, copy: "ahead" },
  });
  const command = {
    at: 900,
    source: "harness",
    what: "asked",
    op: "resolve",
    on: "a",
    keep: "b",
  } as const;
  const pages = [page(100, "a", "sole", 4), page(200, "a", "open", 6), page(300, "b", "sole", 7)];
  const back = [page(400, "a", "sole", 4), page(500, "a", "none", 4)];
  t.match(checkChoices([...pages, ...back, command]), [{ verdict: "pass" }]);
  t.end();
});

await t.test("a host that keeps running a VM that it handed over fails", (t) => {
  const checked = (last: number, lastOfOther = 8_000) => {
    const runs = (at: number, host: string): RunEvent => ({
      ...{ at, source: `host ${host}`, what: "vm", state: "announced", boot: "x", why: "runs" },
    });
    const outputs = (host: string, maxIntakeAtUs: number): RunEvent => ({
      ...{ at: 9_000, source: "switch s1", what: "outputs", boot: "x", gen: "5", n: 5, host },
      maxIntakeAtUs,
    });
    const events = [
      runs(100, "a"),
      runs(2_000, "b"),
      outputs("a", last),
      outputs("b", lastOfOther),
    ];
    return checkOneRunner(events).check.verdict;
  };
  t.equal(checked(1_900), "pass");
  t.equal(checked(7_000), "fail");
  t.equal(checked(7_000, 1_900), "pass", "b learned of the handover late, and accepted no input");
  t.end();
});

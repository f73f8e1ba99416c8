/**
 * A scenario's `expect` section is evaluated correctly against what the run recorded. Each test
 * builds a few events and figures by hand, with the first fault at 100 µs. `calmGapMs` is the
 * longest gap between replies before that fault.
 */

import t from "tap";
import {
  checkExpectations,
  type ExpectationInput,
  sumUpExpectations,
} from "../../../../chaos/run/verdict/expectations.ts";
import { asRunEvent } from "../../../../harness/record/events.ts";
import type { EventName, Recovery, RunEvent } from "../../../../harness/record/types.ts";
import { settled } from "./settled.ts";

type Given = Pick<ExpectationInput, "expect"> & Partial<ExpectationInput> & { calmGapMs?: number };

const FAULT = {
  name: "kill-host",
  target: "a",
  at: 100,
  isIdle: false,
  isLasting: true,
  takenSite: null,
};

/** Returns the verdict and its reason, such as `pass: 0 sessions reset, expected 0`. */
function judge({ calmGapMs = 10, ...given }: Given): string {
  const parts = checkExpectations({
    bed: "local",
    events: [],
    faults: [FAULT],
    recovery: [],
    operations: { ok: 1, fail: 0, info: 0 },
    ...given,
  });
  const [found] = sumUpExpectations(settled(parts, { calmGapMs, injected: [FAULT] }));
  return `${found?.verdict}: ${found?.why}`;
}

await t.test("host events during the teardown are not counted", (t) => {
  const alone = (at: number): RunEvent => ({ at, source: "host b", what: "page", right: "sole" });
  const teardown = { at: 900, source: "harness", what: "teardown" } as const;
  const expect = { alone: 0 };
  t.match(judge({ expect, events: [alone(500), teardown] }), /^fail/);
  t.match(judge({ expect, events: [teardown, alone(901)] }), /^pass/);
  t.end();
});

await t.test(
  "a client that was to notice nothing notices a reset, a refusal and a lost reply",
  (t) => {
    const served = (count: number, operations: { readonly fail: number; readonly info: number }) =>
      judge({
        expect: { resets: 0, unserved: 0 },
        events: [{ at: 500, source: "switch s1", what: "sessions-reset", count }],
        operations: { ok: 1, ...operations },
      });
    t.equal(
      served(0, { fail: 0, info: 0 }),
      "pass: 0 sessions reset, expected 0; 0 failed or indeterminate operations, expected 0",
    );
    t.equal(served(3, { fail: 0, info: 0 }), "fail: 3 sessions reset, expected 0");
    t.equal(
      served(0, { fail: 1, info: 2 }),
      "fail: 3 failed or indeterminate operations, expected 0",
    );
    t.end();
  },
);

await t.test("a fault that missed its intended moment gives unknown, not fail", (t) => {
  const word = (what: EventName, state: string): RunEvent =>
    asRunEvent({ at: 90, source: "host a", what, state });
  const seen = (expect: Given["expect"], event: RunEvent) =>
    judge({ expect: { boots: 1, ...expect }, events: [event] });
  t.match(seen({ inResync: [1] }, word("resync", "done")), /^unknown: the resync was done/);
  t.match(seen({ inResync: [1] }, word("resync", "progress")), /^fail: 0 boots/);
  t.match(seen({ inJoin: [1] }, word("lockstep", "on")), /^unknown: the lockstep was on/);
  const boots = { at: 200, source: "host a", what: "vm", state: "booting" } as const;
  const stale = seen({ inResync: [1], mustNotBoot: [1] }, boots);
  t.match(stale, /^fail: a started the VM/, "but a copy that must not boot");
  t.match(seen({ inJoin: [1] }, word("lockstep", "joining")), /^fail: 0 boots/);
  t.end();
});

await t.test("a downtime excess that a busy machine could explain is unknown", (t) => {
  const taken = (interruptionMs: number, calmGapMs: number) =>
    judge({
      expect: { interruptionMaxMs: { sim: 60, local: 300 } },
      recovery: [interrupted(interruptionMs)],
      calmGapMs,
    });
  t.match(taken(300, 20), /^pass/);
  t.match(
    taken(380, 20),
    /^unknown: .*too busy/,
    "four stages, each as late as a reply in the baseline phase",
  );
  t.match(taken(381, 20), /^fail/);
  t.match(taken(301, 0), /^fail/, "simulated time waits for no processor");
  t.end();
});

await t.test("a downtime that is certainly too long fails, however late the client was", (t) => {
  const seen = (span: Partial<Recovery>) =>
    judge({
      expect: { interruptionMaxMs: { sim: 60, local: 300 } },
      recovery: [interrupted(5), { ...interrupted(5), interruptionMs: null, ...span }],
    });
  const coarse = (measuredMs: number) => seen({ measuredMs, resolutionMs: 26 });
  t.match(coarse(5_000), /^fail: downtime 4974\.0 ms to 5026\.0 ms, limit 300 ms/);
  t.match(coarse(367), /^fail/);
  t.match(coarse(366), /^unknown: .*too busy/);
  t.match(coarse(290), /^unknown/, "it may be above or below");
  t.match(coarse(274), /^pass/);
  const unseen = { measuredMs: null, resolutionMs: null };
  t.match(seen(unseen), /^unknown: .* or more/, "a service that did not come back kept no limit");
  t.match(seen({ ...unseen, silentMs: 2_000 }), /^fail: .* 2000\.0 ms or more/);
  t.match(seen({ silentMs: 200 }), /^unknown/);
  t.end();
});

function interrupted(interruptionMs: number): Recovery {
  const stages = { detectMs: null, arbitrateMs: null, startMs: null, serveMs: null };
  const seen = { interruptionMs, measuredMs: interruptionMs, resolutionMs: 2 };
  return {
    fault: "kill-host",
    target: "a",
    ...seen,
    stages,
    redundantMs: null,
    redundancyLosses: null,
    writeLatencyMs: null,
    otherGaps: [],
  };
}

await t.test("the remainder of an interrupted full resync counts as full", (t) => {
  const copied = (...states: readonly (readonly [string, boolean])[]) =>
    judge({
      expect: { resync: "full" },
      events: states.map(([state, isFull], index): RunEvent => {
        return asRunEvent({ at: 200 + index, source: "host b", what: "resync", state, isFull });
      }),
    });
  const cut = ["interrupted", true] as const;
  t.match(copied(["started", true], cut, ["started", false], ["done", false]), /^pass/);
  t.match(copied(cut, ["interrupted", false], ["done", false]), /^pass/, "interrupted twice");
  t.match(copied(["done", true], ["done", false]), /^fail/, "what follows a whole one is not");
  t.match(copied(["interrupted", false], ["done", false]), /^fail/);
  t.end();
});

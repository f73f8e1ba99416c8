/**
 * With `--ssh`, the hosts run on several machines whose clock offsets are only estimates. A check
 * must be `unknown` if the error of those estimates, or an unplanned network outage, could have
 * decided it. The tests build the events by hand.
 *
 * The check `one-runner` fails if a host accepts client input after its peer was allowed to run
 * standalone, so it compares times from two machines.
 */

import t from "tap";
import { planOf } from "../../../chaos/run/suite/options.ts";
import { checkRealLinks } from "../../../harness/check/sites/real-links.ts";
import { siteClocksIn } from "../../../harness/check/sites/site-clocks.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { pair } from "../../../harness/systems/pair/definition.ts";
import { settled } from "../../chaos/quick/verdict/settled.ts";

const plan = planOf({ seed: 1 });
const GRANTED_AT = 1_000_000;

/** An estimate of site b's clock offset, good to 3 ms. A run takes one at each end. */
function clock(offsetUs: number): RunEvent {
  const fields = { site: "b", nodes: ["b", "s2"], offsetUs, errorUs: 3_000 };
  return { at: 0, source: "harness", what: "site-clock", ...fields };
}

/**
 * The verdict if host b accepts input `lateUs` after a quorum service at site a has let host a run
 * standalone. The switch reports the time of that input as `maxIntakeAtUs`.
 */
function oneRunner(lateUs: number, clocks: readonly RunEvent[]): string | undefined {
  const output = { host: "b", boot: "x", gen: "old", n: 1, maxIntakeAtUs: GRANTED_AT + lateUs };
  const events: RunEvent[] = [
    ...clocks,
    { at: GRANTED_AT, source: "quorum q1", what: "granted", gen: "new", n: 2, holder: "a" },
    { at: 2 * GRANTED_AT, source: "switch s1", what: "outputs", ...output },
  ];
  const found = pair.vms?.check?.({
    spec: plan.topology,
    lines: [],
    operations: [],
    events,
    selected: ["one-runner"],
    clientSites: ["a"],
    isSplitExpected: false,
    hasFaults: true,
    watchedTo: null,
    audit: null,
    impairments: () => [],
  });
  return settled([found?.selectable["one-runner"]?.() ?? []].flat(), { events })[0]?.verdict;
}

await t.test("one-runner is unknown only inside the error", (t) => {
  const verdicts = (clocks: readonly RunEvent[]) =>
    [-4_000, -2_000, 2_000, 4_000].map((lateUs) => oneRunner(lateUs, clocks));
  t.same(verdicts([]), ["pass", "pass", "fail", "fail"]);
  t.same(verdicts([clock(7), clock(7)]), ["pass", "unknown", "unknown", "fail"]);
  t.same(verdicts([clock(7), clock(2_007)]), ["unknown", "unknown", "unknown", "unknown"], "drift");
  t.end();
});

await t.test("without a second estimate, the error grows with the run", (t) => {
  const events = [clock(0), { at: 10e6, source: "harness", what: "teardown" } as const];
  t.equal(siteClocksIn(events)[0]?.errorUs, 8_000);
  t.end();
});

await t.test("an unplanned outage excuses lateness, and never a lost write", (t) => {
  const outage = (forUs: number): RunEvent[] => [
    { at: 0, source: "harness", what: "link-silent", sites: ["a", "b"], fromAtUs: 0, forUs },
    { at: 4e6, source: "harness", what: "not-converged" },
  ];
  t.equal(checkRealLinks(outage(900_000), 1_000).verdict, "pass");
  t.match(checkRealLinks(outage(3e6), 1_000), { verdict: "unknown", why: /a and b .* 3000 ms/ });
  const after = (name: string, events: RunEvent[]) =>
    settled([{ name, verdict: "fail", why: "" }], { events })[0]?.verdict;
  t.equal(after("recovery", []), "fail");
  t.equal(after("recovery", outage(3e6)), "unknown");
  t.equal(after("durability", outage(3e6)), "fail");
  t.end();
});

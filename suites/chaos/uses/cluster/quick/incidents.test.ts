/** A live cluster's incidents get the right figures. The cluster here is a script with a clock. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { IncidentStore } from "../../../../../chaos/uses/cluster/incidents/store.ts";
import { ruleBrokenBy } from "../../../../../chaos/uses/cluster/incidents/takeover.ts";
import {
  type Cause,
  IncidentTracker,
  type TrackerOptions,
} from "../../../../../chaos/uses/cluster/incidents/tracker.ts";
import type { StoredIncident } from "../../../../../harness/record/incidents.ts";
import { readIncidents } from "../../../../../harness/record/incidents.ts";
import type { RunEvent } from "../../../../../harness/record/types.ts";
import { factText } from "../../../../../reports/model/fact.ts";
import { incidentFacts } from "../../../../../reports/model/incidents.ts";

class Script {
  now = 0;
  causes: Cause[] = [];
  stalledAt: number | null = null;
  readonly ended: StoredIncident[] = [];
  readonly tracker: IncidentTracker;
  /** Whether the application acknowledges a write every 100 ms. */
  hasWrites = false;
  isUnchecked = false;
  #state = { isRedundant: true, changedAt: 0 };

  constructor(options: Pick<TrackerOptions, "site" | "stagesOf" | "ruleBrokenBy"> = {}) {
    this.tracker = new IncidentTracker({
      ...options,
      vm: "vm1",
      now: 0,
      sites: ["a", "b"],
      resolutionMs: 20,
      wallTimeOf: (at) => new Date(at / 1_000).toISOString(),
    });
    this.differ(0);
    this.run(5_000);
  }

  run(
    ms: number,
    { replies = "ab", isRedundant = true, periodMs = 20, isUnprotected = false } = {},
  ): void {
    if (isRedundant !== this.#state.isRedundant)
      this.#state = { isRedundant, changedAt: this.now + 1_000 };
    for (let left = ms; left > 0; left -= 20) {
      this.now += 20_000;
      if (this.now % (1_000 * periodMs) === 0)
        for (const site of replies) this.tracker.replied(site, this.now, periodMs);
      if (this.now % 100_000 !== 0) continue;
      if (this.hasWrites) this.tracker.acknowledged(this.now, 100);
      if (this.stalledAt !== null)
        this.tracker.stalled({ from: this.stalledAt, to: this.now, isCompleted: false });
      const ended = this.tracker.observe({
        now: this.now,
        causes: this.causes,
        isUnprotected,
        isUnchecked: this.isUnchecked,
        ...this.#state,
      });
      if (ended !== null) this.ended.push(ended);
    }
  }

  cause(label: string, isActive = false): void {
    this.causes.push({ label, at: this.now, isActive });
  }

  /** The guest waits for its disk during `wait`, and the host reports that after 100 ms. */
  stall(wait: () => void): void {
    const from = this.now + 1_000;
    this.run(100);
    this.stalledAt = from;
    wait();
    this.stalledAt = null;
    this.tracker.stalled({ from, to: this.now + 1_000, isCompleted: true });
  }

  differ(blocks: number): void {
    this.tracker.sampled({ at: this.now, blocks, peakBlocks: blocks });
  }

  failover(label: string): void {
    this.cause(label);
    this.run(400, { replies: "", isRedundant: false });
    this.differ(7);
    this.run(2_000, { isRedundant: false });
    this.differ(0);
    this.run(2_000);
  }
}

await t.test("a failover is one incident, and a healthy cluster has none", async (t) => {
  const script = new Script();
  t.equal(script.tracker.current(), null);
  script.failover("exit of a");
  t.equal(script.ended.length, 1);
  t.has(script.ended[0], {
    causes: ["exit of a"],
    isPartial: false,
    downtimeMs: 420,
    peakBlocks: 7,
    redundantMs: 2_401,
  });
});

await t.test("an incident stays open until a slow probe has had a reply", async (t) => {
  const script = new Script();
  script.run(3_000, { periodMs: 1_000 });
  script.cause("power-off of the guest");
  script.run(9_000, { replies: "" });
  t.same(script.ended, []);
  script.run(3_000, { periodMs: 1_000 });
  t.has(script.ended, [{ causes: ["power-off of the guest"], outages: 1, downtimeMs: 10_000 }]);
});

await t.test("a freeze that is noticed late counts from when the replies stopped", async (t) => {
  const script = new Script();
  script.run(900, { replies: "" });
  script.failover("freeze of a");
  t.has(script.ended, [
    { startedAt: "1970-01-01T00:00:05.020Z", downtimeMs: 1_320, redundantMs: 3_281 },
  ]);
});

await t.test("a lasting fault does not absorb a later failure", async (t) => {
  const script = new Script();
  script.cause("delay-link of a", true);
  script.run(5_000);
  script.failover("exit of a");
  t.has(script.ended, [
    { downtimeMs: 20, peakBlocks: 0, redundantMs: 0 },
    { causes: ["exit of a"], downtimeMs: 420 },
  ]);
});

await t.test("silence at one site is an incident, though the hosts are redundant", async (t) => {
  const script = new Script();
  script.run(5_000, { replies: "b" });
  t.same(script.tracker.silentSites(), ["a"]);
  t.has(script.tracker.current(), {
    causes: ["loss of replies"],
    downtimeMs: 20,
    downtimeBySiteMs: { a: 5_000 },
  });
});

await t.test("the harness's pause is no downtime, and what it missed is marked", async (t) => {
  const script = new Script();
  const stall = (): void => {
    script.tracker.excuse(script.now, script.now + 9e6);
    script.now += 9e6;
    script.tracker.wasUnwatched(script.now);
  };
  stall();
  script.run(100, { replies: "" });
  script.run(3_000);
  t.same(script.ended, []);
  stall();
  script.failover("exit of a");
  t.has(script.ended, [{ isPartial: true, downtimeMs: 420 }]);
});

await t.test("a long incident keeps its peak in a bounded curve", async (t) => {
  const script = new Script();
  for (let step = 0; step < 2_000; step += 1) {
    script.differ(step === 777 ? 999 : step % 9);
    script.run(20, { isRedundant: false });
  }
  t.has(script.tracker.current(), { peakBlocks: 999, redundantMs: null });
  t.ok((script.tracker.current()?.curve.length ?? Number.NaN) <= 401);
});

await t.test("incidents outlast a restart, and a damaged file is named", async (t) => {
  const folder = t.testdir();
  const errors: string[] = [];
  const open = (): IncidentStore =>
    new IncidentStore("demo", [folder], (text) => errors.push(text));
  const script = new Script();
  script.run(500, { isRedundant: false });
  const ongoing = script.tracker.current();
  open().save(ongoing === null ? [] : [ongoing], script.now);
  t.same(open().list([]), [{ ...ongoing, state: "interrupted" }]);
  writeFileSync(join(folder, "incidents.json"), "{");
  t.same(open().list([]), []);
  t.match(errors.join(), /left out.*incidents\.json/);
});

await t.test("a crash loop shows as the number and the sum of its outages", async (t) => {
  const script = new Script();
  script.cause("exit of a");
  for (let crash = 0; crash < 5; crash += 1) {
    script.run(2_000, { replies: "", isRedundant: false });
    t.equal(script.tracker.current()?.outages, crash + 1, "an ongoing outage counts once");
    script.run(1_000, { isRedundant: false });
  }
  // A short stall of the harness is no outage.
  script.now += 500_000;
  script.run(2_000);
  t.has(script.ended, [{ downtimeMs: 2_020, outages: 5, outagesMs: 10_100 }]);
});

await t.test("the resolution is the probe's period at the failure", async (t) => {
  const script = new Script();
  script.run(1_000, { periodMs: 100 });
  script.failover("exit of a");
  script.run(1_000, { periodMs: 100 });
  script.run(100);
  script.failover("kill-host of b");
  t.has(script.ended, [{ resolutionMs: 100 }, { resolutionMs: 20 }]);
});

await t.test("a wait for the disk is downtime, although pings are answered", async (t) => {
  const script = new Script();
  script.stall(() => {
    script.run(6_500, { periodMs: 200 });
    t.same(script.tracker.silentSites(), ["a", "b"]);
  });
  script.run(2_000);
  t.has(script.ended, [{ downtimeMs: 6_600, outages: 1 }]);
});

await t.test(
  "a stall that turns into silence is one outage, and slow flushes are none",
  async (t) => {
    const script = new Script();
    script.stall(() => {
      script.run(700);
      script.run(2_000, { replies: "" });
    });
    script.run(2_000);
    script.cause("delay-link of a");
    for (let flush = 0; flush < 20; flush += 1) script.stall(() => script.run(40));
    script.run(2_000);
    t.has(script.ended, [
      { downtimeMs: 2_819, outages: 1 },
      { downtimeMs: 140, outages: 0 },
    ]);
  },
);

await t.test("a lower bound has no range", async (t) => {
  const downtimeOf = (incident?: StoredIncident | null) => incident && incidentFacts(incident)[0];
  const script = new Script();
  script.run(2_000, { replies: "" });
  const ongoing = downtimeOf(script.tracker.current());
  t.same(ongoing, { label: "no reply for", value: "at least 1,980 ms" });
  script.run(2_000);
  t.has(downtimeOf(script.ended[0]), { value: "2,020 ms", detail: "± 20 ms" });
  for (const site of "ab") script.tracker.doubtLastReply(site);
  script.failover("exit of a");
  t.same(downtimeOf(script.ended[1]), { label: "no reply for", value: "at least 400 ms" });
  const [released] = readIncidents("suites/chaos/uses/cluster/quick/fixtures/a8640db0").incidents;
  t.match(downtimeOf(released), { value: /^at least /, detail: /^by the hosts' reports$/ });
});

await t.test("a site that still waits has a lower bound, while the other is served", async (t) => {
  const detailOf = (incident?: StoredIncident | null) =>
    incident && incidentFacts(incident)[0]?.detail;
  const script = new Script();
  script.run(2_000, { replies: "a" });
  t.equal(detailOf(script.tracker.current()), "± 20 ms; at least 1,980 ms at site b");
  script.run(2_000);
  t.equal(detailOf(script.ended[0]), "± 20 ms; 2,020 ms at site b");
});

await t.test("an unprotected VM has no redundancy", async (t) => {
  const script = new Script();
  script.cause("unprotect command");
  script.run(2_000, { isUnprotected: true });
  t.has(script.ended, [{ redundantMs: null, outages: 0 }]);
  t.has(script.ended.flatMap(incidentFacts).at(-1), { label: "redundancy", value: "none" });
});

await t.test("the incidents of 229772ca open whole, without a count of outages", async (t) => {
  const { incidents } = readIncidents("suites/chaos/uses/cluster/quick/fixtures/229772ca");
  t.has(incidents, [{ causes: ["restart-host of a"], state: "over" }]);
  t.same(
    incidents.flatMap(incidentFacts).map(({ label }) => label),
    ["no reply for", "lost writes", "peak divergence", "redundancy"],
  );
});

const rowsOf = (incident?: StoredIncident): readonly string[] =>
  (incident ? incidentFacts(incident) : []).map((fact) => `${fact.label}: ${factText(fact)}`);

await t.test("the headline is the figure of the application's site", async (t) => {
  const headlineAt = (site: string): string | undefined => {
    const script = new Script({ site });
    script.run(400, { replies: "" });
    script.run(5_000, { replies: "b" });
    script.run(2_000);
    return rowsOf(script.ended[0])[0];
  };
  t.equal(headlineAt("a"), "no reply for: 5,420 ms at site a (± 20 ms; 420 ms at site b)");
  t.equal(headlineAt("b"), "no reply for: 420 ms at site b (± 20 ms; 5,420 ms at site a)");
});

await t.test("a gap that a dead host's reply cut short is withheld", async (t) => {
  const boot = { source: "host b", what: "vm", boot: "second" } as const;
  const events: readonly RunEvent[] = [
    { at: 1, source: "host a", what: "vm", state: "announced", boot: "first" },
    { at: 5_010_000, source: "harness", what: "exit", process: "a" },
    { ...boot, at: 5_100_000, state: "booting" },
    { ...boot, at: 10_000_000, state: "announced" },
  ];
  const rowsWith = (replies: string, repliedAtMs: number): readonly string[] => {
    const script = new Script({
      ruleBrokenBy: (outage, stages) => ruleBrokenBy(outage, stages, events, false),
    });
    script.cause("exit of a");
    script.run(repliedAtMs, { replies: "", isRedundant: false });
    script.run(20, { replies, isRedundant: false });
    script.run(4_980 - repliedAtMs, { replies: "", isRedundant: false });
    script.run(3_000);
    return rowsOf(script.ended[0]);
  };
  t.match(rowsWith("", 1_000)[0], /^no reply for: 5,020 ms/);
  for (const atMs of [1_000, 3_500])
    t.match(rowsWith("ab", atMs)[0], /^no reply for: withheld \(an outage is no shorter than its/);
});

await t.test("with writes, the downtime ends at the first acknowledgement", async (t) => {
  const script = new Script({
    site: "a",
    stagesOf: ({ from, to }) => ({
      detectMs: 300,
      arbitrateMs: 10,
      startMs: 90,
      serveMs: (to - from) / 1_000 - 400,
    }),
  });
  t.equal(script.tracker.writes(), "not-checked");
  script.hasWrites = true;
  script.run(1_000);
  script.hasWrites = false;
  script.failover("exit of a");
  t.equal(script.tracker.writes(), "not-serving");
  t.has(script.tracker.current(), { isLowerBound: true, stages: undefined });
  script.hasWrites = true;
  script.run(2_000);
  t.match(rowsOf(script.ended[0]), [
    "downtime: 4,500 ms (± 100 ms; the application at site a)",
    "no reply for: 420 ms (± 20 ms)",
    /^stages: detect 300.* application's wait 4,100/,
  ]);
  script.cause("delay-link of a");
  script.run(2_000);
  t.match(rowsOf(script.ended[1]), [
    /^downtime: at most 100 ms/,
    /^no reply/,
    /^lost writes: not checked/,
    /^outages: 0/,
  ]);
  script.hasWrites = false;
  script.run(2_000);
  t.has(script.tracker.current(), { causes: ["failure of writes"], redundantMs: 0 });

  const folder = t.testdir();
  const store = new IncidentStore("demo", [folder], (why) => t.fail(why));
  for (const incident of script.ended) store.add(incident);
  store.save([], script.now);
  t.same(readIncidents(folder).incidents, script.ended, "the file keeps every field");
});

await t.test("an incident before the application's first write has no downtime", async (t) => {
  const script = new Script({ site: "a" });
  script.cause("exit of a");
  script.run(400, { replies: "" });
  script.hasWrites = true;
  script.run(2_000);
  t.equal(rowsOf(script.ended[0])[0], "no reply for: 420 ms (± 20 ms)");
});

await t.test("replies that prove nothing give no figure", async (t) => {
  const script = new Script();
  script.isUnchecked = true;
  for (const site of "ab") script.tracker.doubtLastReply(site);
  script.failover("exit of a");
  t.equal(rowsOf(script.ended[0])[0], "no reply for: not checked (at least 400 ms)");
});

await t.test("a failed save is reported once, and repeated", async (t) => {
  const folder = join(t.testdir(), "later");
  const errors: string[] = [];
  const store = new IncidentStore("demo", [folder], (text) => errors.push(text));
  store.save([], 1);
  store.save([], 2);
  t.same(errors, [store.failure]);
  t.match(store.failure, /cannot be saved in .*later: ENOENT/);
  mkdirSync(folder);
  store.save([], 3);
  t.equal(store.failure, null);
  t.equal(readIncidents(folder).savedAtUs, 3);
});

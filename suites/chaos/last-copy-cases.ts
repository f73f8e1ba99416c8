/**
 * Scenarios in which the only current copy is damaged (rules P48 and P49), for any bed. Host a is
 * active, and host b is away with an older, whole copy.
 */
import type { Test } from "tap";
import { planRun } from "../../chaos/plan/plan.ts";
import { parseScenario } from "../../chaos/plan/scenario.ts";
import { bedStarter } from "../../chaos/run/beds.ts";
import { runScenario } from "../../chaos/run/run.ts";
import type { RunEvent } from "../../harness/record/types.ts";

type Bed = "sim" | "local";

interface Outcome {
  /** The checks that did not pass. */
  readonly problems: readonly string[];
  /** The events since the damage. */
  readonly events: readonly RunEvent[];
}

export interface LastCopyCase {
  readonly title: string;
  readonly steps: readonly object[];
  readonly fields?: object;
  readonly check: (t: Test, outcome: Outcome) => void;
}

export async function runCase(
  t: Test,
  { steps, fields, check }: LastCopyCase,
  bed: Bed,
  seed: number = 1,
): Promise<void> {
  const scenario: string = JSON.stringify({
    workload: "bulky",
    topology: { preferred: "a" },
    converge: "safety-only",
    checks: ["one-runner", "invariants"],
    steps,
    ...fields,
  });
  let recorded = (): readonly RunEvent[] => [];
  const plan = planRun(parseScenario(scenario, "last-copy.json"), { seed, bed });
  const { verdict } = await runScenario(plan, {
    async startBed(spec, run) {
      const rig = await bedStarter(bed, { env: process.env, mayBreakDisks: true })(spec, run);
      recorded = () => rig.events();
      return rig;
    },
    isRecorded: bed === "local",
    runRoot: bed === "local" ? t.testdir() : "",
    startedAt: new Date(),
    commit: "test",
    environment: {},
    replayOf: () => "",
    onProgress: () => undefined,
  });
  const faults = recorded().filter((event) => event.what === "fault");
  const since: number = faults.find((event) => event["step"] === 2)?.at ?? 0;
  check(t, {
    problems: verdict.checks.flatMap((one) =>
      one.verdict === "pass" ? [] : `${one.name}: ${one.why}`,
    ),
    events: recorded().filter(({ at }) => at >= since),
  });
}

const has = (events: readonly RunEvent[], fields: Readonly<Record<string, unknown>>): boolean =>
  events.some((event) => Object.entries(fields).every(([name, value]) => event[name] === value));

/** Host a does not run the VM after its last start, and leaves the copy of b whole. */
function waitsForOperator(t: Test, { problems, events }: Outcome): void {
  t.same(problems, []);
  const lastStart: number = events.findLastIndex(
    (event) => event.what === "started" && event["process"] === "a",
  );
  const after: readonly RunEvent[] = events.slice(lastStart);
  t.notOk(has(after, { source: "host a", what: "vm", state: "ready" }), "a does not boot");
  t.notOk(has(after, { source: "host b", what: "page", copy: "inconsistent" }), "b stays whole");
  t.notOk(
    events.some((event) => /accepted as torn/.test(String(event["detail"]))),
    "nothing is sealed",
  );
  t.ok(
    events.some((event) => /force-boot on b for its older copy/.test(String(event["detail"]))),
    "an alert offers the older copy",
  );
}

const AWAY = { atMs: 0, fault: "restart-host", on: "b", forMs: "2s" } as const;
const DAMAGE = { atMs: 1_500, fault: "damage-disk", on: "a", forMs: 300 } as const;
/** Without input, no write is in flight and the guest cannot replace a corrupt block. */
const IDLE = { atMs: "1s", fault: "refuse-link", on: "a", channels: ["lan"] } as const;
const restartAt = (atMs: string): object => ({ atMs, fault: "restart-host", on: "a", forMs: 300 });

export const LAST_COPY_CASES: readonly LastCopyCase[] = [
  {
    title: "a truncated file is neither booted nor copied, however often its host restarts",
    steps: [AWAY, { ...DAMAGE, how: "truncate", place: 100 }, restartAt("4s"), { wait: "3s" }],
    check: waitsForOperator,
  },
  {
    title: "nor is a file that has lost only the end of its newest block",
    steps: [AWAY, IDLE, { ...DAMAGE, how: "truncate", place: 999 }, { wait: "3s" }],
    check: waitsForOperator,
  },
  {
    title: "a block that the scrub has reported is no torn write after a restart",
    steps: [
      { ...AWAY, forMs: "4s" },
      { atMs: "2s", fault: "rot-disk", on: "a", place: 900, forMs: 15, restart: false },
      restartAt("3500ms"),
      { wait: "3s" },
    ],
    fields: { topology: { preferred: "a", policy: { scrubKBps: 40_000 } } },
    check: waitsForOperator,
  },
  {
    title: "a standalone host that lost checksums is quarantined, and its peer is not to blame",
    steps: [AWAY, { ...DAMAGE, how: "zero", part: "checksums", place: 300 }, { wait: "3s" }],
    check: waitsForOperator,
  },
  {
    title: "an operator can choose the older copy, which no resync has spoilt",
    steps: [
      { ...AWAY, forMs: "3s" },
      { ...IDLE, forMs: "2s" },
      { ...DAMAGE, atMs: 2_600, how: "zero", place: 900 },
      { atMs: "6s", fault: "kill-host", on: "a" },
      { atMs: "7s", operator: "force-boot", on: "b" },
      { wait: "2s" },
    ],
    check(t, { problems, events }) {
      t.same(problems, []);
      t.ok(has(events, { source: "host b", what: "alert", code: "forced" }), "without --damaged");
      t.ok(has(events, { source: "host b", what: "vm", state: "ready" }), "b boots");
    },
  },
];

export const TORN_WRITE: LastCopyCase = {
  title: "a torn write needs no operator, and raises no alert about a bad block",
  steps: [
    { ...AWAY, forMs: 600 },
    { ...restartAt("500ms"), during: "unfinished-write", forMs: 200 },
  ],
  fields: { converge: "duplex", checks: undefined },
  check(t, { problems, events }) {
    t.same(problems, []);
    t.notOk(has(events, { what: "alert", code: "bad-block" }));
  },
};

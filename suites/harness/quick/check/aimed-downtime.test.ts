/** The pause before an aimed fault is no downtime, and hides none. The probe writes every 2 ms. */
import t from "tap";
import { disruptionOf } from "../../../../chaos/faults/registry.ts";
import { longestGapMs, poolPeriods } from "../../../../harness/check/pool/periods.ts";
import { checkRecovery } from "../../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import { asRunEvent } from "../../../../harness/record/events.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";

type Period = readonly [fromMs: number, toMs: number];

const END_MS = 6_000;
const PAUSE: Period = [2_000, 4_000];
const OUTAGES: readonly Period[] = [
  [1_000, 1_200],
  [4_000, 4_300],
];

const event = (ms: number, what: string, fields: object = {}): RunEvent =>
  asRunEvent({ at: 1_000 * ms, source: "harness", what, ...fields });

/** The confirmation is late, as it is for a link fault. */
const kill = (ms: number): RunEvent =>
  event(ms + 80, "fault", {
    fault: "kill-host",
    target: "a",
    state: "injected",
    atInjectUs: 1_000 * ms,
  });

const FAULTS = [kill(1_000), kill(4_000), event(END_MS - 10, "converged")];
const PAUSED = [
  ...FAULTS,
  event(4_081, "aim-pause", { fromAtUs: 2e6, toAtUs: 4e6, isHold: false, stoppedAtUs: 2e6 }),
];

function historyOf(outages: readonly Period[]): readonly HistoryLine[] {
  const lines: HistoryLine[] = [
    { type: "phase", at: 0, phase: "calm" },
    { type: "phase", at: 900_000, phase: "fault" },
  ];
  for (let ms = 0; ms < END_MS; ms += 2) {
    const isIn = ([from, to]: Period): boolean => ms >= from && ms < to;
    if (isIn(PAUSE)) continue;
    const ids = { process: ms, op: ms };
    const write = { f: "write", key: `p${ms}`, value: "v", role: "probe" } as const;
    const end = { at: 1_000 * ms + 300, ...ids };
    lines.push({ type: "invoke", at: 1_000 * ms, ...ids, ...write });
    if (outages.some(isIn)) lines.push({ type: "fail", ...end, error: "NOT_CONNECTED" });
    else lines.push({ type: "ok", ...end, value: null });
  }
  return lines;
}

function downtimesOf(events: readonly RunEvent[], outages = OUTAGES) {
  const lines = historyOf(outages);
  const record = { lines, operations: operationsOf(lines), events };
  const { recovery } = checkRecovery(record, { convergedAt: 1e3 * END_MS, areSeparate: true });
  return recovery.map(({ measuredMs, resolutionMs }) => `${measuredMs} ± ${resolutionMs}`);
}

await t.test("an aimed fault's downtime counts from the fault, as precisely as any", async (t) => {
  t.same(downtimesOf(PAUSED), ["202 ± 2", "300.3 ± 2"]);
  t.equal(downtimesOf(FAULTS)[1], "2302 ± 2", "a silence without a recorded pause counts");
});

await t.test("an outage that began before the pause counts in full", async (t) => {
  t.equal(downtimesOf(PAUSED, [...OUTAGES, [1_900, 2_000]])[1], "2402 ± 2");
});

await t.test("a held flush takes only its own time out of a gap", async (t) => {
  const hold = event(4_081, "aim-pause", { fromAtUs: 3.9e6, toAtUs: 4e6, isHold: true });
  t.equal(downtimesOf([...FAULTS, hold])[1], "2202 ± 2");
});

await t.test("a pool is not charged with the pause", async (t) => {
  const longestIn = (events: readonly RunEvent[]): number => {
    const record = { lines: historyOf(OUTAGES), events, disruptionOf };
    const periods = poolPeriods(record, { vms: ["vm1"], spareHosts: 1 }) ?? [];
    return Math.max(...periods.map(longestGapMs));
  };
  t.equal(longestIn(PAUSED), 301);
  t.equal(longestIn(FAULTS), 2_002);
});

/** The writes of `hung` time out at 2,500 ms, where the pause of a probe that stopped at 2,000 begins. */
function afterHang(hung: Period, faults = FAULTS, outages = OUTAGES) {
  const lines = historyOf(outages)
    .map((line): HistoryLine => {
      if (line.type !== "ok" || line.op < hung[0] || line.op >= hung[1]) return line;
      return { type: "info", at: 2.5e6, process: line.process, op: line.op, error: "TIMEOUT" };
    })
    .sort((left, right) => ("at" in left && "at" in right ? left.at - right.at : 0));
  const pause = { fromAtUs: 2.5e6, toAtUs: 4e6, isHold: false, stoppedAtUs: 2e6 };
  const events = [...faults, event(4_081, "aim-pause", pause)];
  const record = { lines, operations: operationsOf(lines), events };
  const { recovery } = checkRecovery(record, { convergedAt: 1e3 * END_MS, areSeparate: true });
  return recovery.map(({ measuredMs, resolutionMs }) =>
    [measuredMs, resolutionMs].map((ms) => Math.round(ms ?? Number.NaN)).join(" ± "),
  );
}

await t.test("a write that hangs as the probe stops is a wait of its own", async (t) => {
  t.match(afterHang([1_996, 1_998]), [/^50\d ± \d$/, /^300 ± 2$/]);
  t.match(afterHang([1_998, 2_000]), [/^504 ± 1500$/, /^300 ± 2$/], "the last may begin an outage");
});

await t.test("writes that hang in an outage keep it whole", async (t) => {
  t.match(afterHang([1_900, 2_000])[1], /^2402 /, "it began before the stop");
  const noAim = FAULTS.toSpliced(1, 1);
  t.match(afterHang([1_998, 2_000], noAim), [/^2304 /], "no fault explains the later silence");
});

await t.test("the availability's period leaves out the time without a probe", async (t) => {
  const lines = historyOf(OUTAGES);
  const periodOf = (events: readonly RunEvent[]) =>
    checkRecovery({ lines, operations: operationsOf(lines), events }, { convergedAt: 1e3 * END_MS })
      .availabilityOverMs;
  const hold = event(4_081, "aim-pause", { fromAtUs: 3.9e6, toAtUs: 4e6, isHold: true });
  t.same([PAUSED, FAULTS, [...FAULTS, hold]].map(periodOf), [3_000, 5_000, 5_000]);
});

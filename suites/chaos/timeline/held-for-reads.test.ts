/** Reads of totals that hold up the probe between two acknowledged writes are no outage. */
import t from "tap";
import { checkRecovery } from "../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { asRunEvent } from "../../../harness/record/events.ts";
import type { HistoryLine } from "../../../harness/record/types.ts";
import type { Ending } from "../../../harness/rig/connection.ts";
import { createRecorder } from "../../../harness/workload/history/recorder.ts";
import { probeWrite, startProbe } from "../../../harness/workload/probe/probe.ts";
import { virtualClock } from "./model-application.ts";

const PERIOD_US = 100_000;
const WRITE_US = 10_000;
const FAULT_US = 5_050_000;
const OUTAGE_US = 1_000_000;
const END_US = 30_000_000;

/** Returns how long a write's reads take, given how many writes were acknowledged since the fault. */
type Reads = (acknowledged: number, now: number) => number;

async function runWith(reads: Reads) {
  const clock = virtualClock();
  const lines: HistoryLine[] = [];
  const recorder = createRecorder((line) => lines.push(line), clock.now);
  let acknowledged = 0;
  const invoke = (_method: string, _args: unknown, done: (ending: Ending) => void): void => {
    const sinceFaultUs = clock.now() - FAULT_US;
    const isDown = sinceFaultUs >= 0 && sinceFaultUs < OUTAGE_US;
    const readUs = isDown ? 0 : reads(acknowledged, clock.now());
    if (sinceFaultUs >= OUTAGE_US) acknowledged += 1;
    const served: Ending = { kind: "ok", value: null, ...(readUs > 0 && { details: { readUs } }) };
    clock.after(readUs + WRITE_US, () => done(isDown ? { kind: "fail", error: "503" } : served));
  };
  const dial = ({ opened }: { readonly opened?: () => void }) => {
    opened?.();
    return { isOpen: () => true, invoke, close: () => undefined };
  };
  const timetable = { connections: 1, periodUs: PERIOD_US, openMax: 1 };
  const choose = (slot: number) => probeWrite("", slot);
  const probe = startProbe(clock, { ...timetable, seat: { recorder, dial }, choose });
  for (const phase of ["calm", "fault"] as const) {
    probe.phase(phase);
    recorder.phase(phase);
    await clock.until(() => false, phase === "calm" ? FAULT_US : END_US);
  }
  const { isSteady, backlogUs } = probe.status();
  probe.stop();
  await clock.until(() => recorder.inFlight() === 0, 2 * END_US);
  const fault = { state: "injected", fault: "kill-host", target: "a", atInjectUs: FAULT_US };
  const events = [asRunEvent({ at: FAULT_US, source: "harness", what: "fault", ...fault })];
  const record = { lines, operations: operationsOf(lines), events };
  const options = { convergedAt: END_US, probePeriodUs: PERIOD_US };
  const { recovery, availability } = checkRecovery(record, options);
  return { isSteady, backlogUs, availability: Number(availability), ...recovery[0] };
}

await t.test("slow reads after an outage change neither its length nor the recovery", async (t) => {
  const plain = await runWith(() => 0);
  const held = await runWith((acknowledged) => ([1, 2, 4].includes(acknowledged) ? 3_000_000 : 0));
  t.equal(plain.interruptionMs, 1_100);
  t.hasStrict(held, { interruptionMs: 1_100, resolutionMs: 100, otherGaps: [], isSteady: true });
  t.ok(Number(held.writeLatencyMs?.during.max) < 100, "no latency includes a read");
  t.ok(held.availability > 0.9, `only the outage's slots are unserved: ${held.availability}`);
  t.equal(held.backlogUs, 9_000_000, "the wait for steady service allows for the reads");
});

await t.test("a stall still counts if every write has its reads", async (t) => {
  const stalled = await runWith((acknowledged) => (acknowledged === 3 ? 3_000_000 : 500));
  t.ok(Number(stalled.measuredMs) >= 3_000, `down for ${stalled.measuredMs} ms`);
  t.equal(stalled.backlogUs, 0);
});

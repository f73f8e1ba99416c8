/** The probe's limit on open writes, against models of an application under the emulator. */
import t from "tap";
import { interruptedWrites } from "../../../harness/check/durability/interrupted.ts";
import { checkRecovery } from "../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../harness/record/types.ts";
import type { Ending } from "../../../harness/rig/connection.ts";
import { createRecorder } from "../../../harness/workload/history/recorder.ts";
import { probeWrite, startProbe } from "../../../harness/workload/probe/probe.ts";
import { recordWith, settled } from "../quick/verdict/settled.ts";
import { virtualClock } from "./model-application.ts";

const PERIOD_US = 250_000;
const FAULT_US = 5_100_000;
const END_US = 40_000_000;

/** Returns when the reply to a request arrives, given how many others are open. */
type Model = (now: number, open: number) => number;

/** One processor, which stalls for 3 s. A request beside another needs a new connection. */
function pooled(): Model {
  let freeAt = 0;
  return (now, open) => {
    const start = Math.max(freeAt, now, now > FAULT_US ? FAULT_US + 3e6 : 0);
    freeAt = start + 90_000 + (open > 0 ? 500_000 : 0);
    return freeAt;
  };
}

const slowedTo =
  (latencyUs: number): Model =>
  (now) =>
    now + (now > FAULT_US ? latencyUs : 90_000);

async function runWith(model: Model, openMax?: number) {
  const clock = virtualClock();
  const lines: HistoryLine[] = [];
  const recorder = createRecorder((line) => lines.push(line), clock.now);
  let open = 0;
  const session = {
    isOpen: () => true,
    invoke(_method: string, _args: unknown, done: (ending: Ending) => void) {
      const waitUs = model(clock.now(), open) - clock.now();
      open += 1;
      clock.after(Math.min(waitUs, 20e6), () => {
        open -= 1;
        done(waitUs > 20e6 ? { kind: "info", error: "TIMEOUT" } : { kind: "ok", value: null });
      });
    },
    close: () => undefined,
  };
  const dial = ({ opened }: { readonly opened?: () => void }) => {
    opened?.();
    return session;
  };
  const choose = (slot: number) => probeWrite("", slot);
  const timetable = { connections: 1, periodUs: PERIOD_US, openMax };
  const probe = startProbe(clock, { ...timetable, seat: { recorder, dial }, choose });
  for (const [phase, to] of [
    ["calm", FAULT_US],
    ["fault", END_US],
  ] as const) {
    probe.phase(phase);
    recorder.phase(phase);
    await clock.until(() => false, to);
  }
  const { isSteady } = probe.status();
  probe.stop();
  await clock.until(() => recorder.inFlight() === 0, 3 * END_US);
  const operations = operationsOf(lines);
  const events = faultAt(FAULT_US);
  const options = { convergedAt: END_US, probePeriodUs: PERIOD_US };
  const { recovery, availability } = checkRecovery({ lines, operations, events }, options);
  const downtimeMs = Number(recovery[0]?.measuredMs);
  return { isSteady, lines, operations, downtimeMs, availability, ...recorder.counts() };
}

function faultAt(at: number): RunEvent[] {
  const fault = { state: "injected", fault: "kill-host", target: "a", atInjectUs: at, step: 1 };
  return [{ at, source: "harness", what: "fault", ...fault } as RunEvent];
}

await t.test("a pool catches up once the probe opens one write at a time", async (t) => {
  const unbounded = await runWith(pooled());
  t.notOk(unbounded.isSteady, "without the limit, the load keeps it down");
  t.ok(unbounded.downtimeMs > 15_000);
  const { isSteady, downtimeMs, fail, info, availability, operations } = await runWith(pooled(), 1);
  t.same({ isSteady, fail, info }, { isSteady: true, fail: 0, info: 0 });
  t.ok(downtimeMs >= 3_000 && downtimeMs < 3_000 + 350, `down for ${downtimeMs} ms`);
  // Those of 5.25 s to 6.25 s.
  t.equal(availability, 135 / 140, "each slot that waited for over 2 s is unserved");
  const [during] = interruptedWrites(operations, faultAt(7e6));
  t.equal(during?.writes.length, 1, "a fault does not interrupt a write that is held back");
});

await t.test("a slower link builds no queue, and a held slot's wait counts", async (t) => {
  const { downtimeMs, isSteady } = await runWith(slowedTo(600_000), 1);
  t.ok(downtimeMs > 600 && downtimeMs <= 2 * 600, `down for ${downtimeMs} ms`);
  t.notOk(isSteady, "slots are still skipped");
  t.ok((await runWith(slowedTo(200_000), 1)).isSteady, "unless it sustains the rate");
});

await t.test("only a busy emulator that answers every write is told a lower rate", async (t) => {
  const unsteady = { name: "convergence", verdict: "fail", why: "", part: "steadiness" } as const;
  const resultOf = async (model: Model, { busyShare = 1, isEmulated = true } = {}) => {
    const { operations, lines } = await runWith(model, 1);
    const ofHost = (at: number, what: string, fields = {}) =>
      ({ at, source: "host a", what, ...fields }) as RunEvent;
    const events = [
      { ...ofHost(0, "guest", { isCheckpointed: true }), source: "harness" },
      { ...ofHost(0, "announce", { state: "accepted", host: "a" }), source: "switch s1" },
      ofHost(0, "vm", { state: "announced", boot: "first" }),
      ...Array.from({ length: 22 }, (_, index) => ofHost(index * 2e6, "guest-load", { busyShare })),
    ];
    const setup = { ...recordWith({}).setup, isEmulated };
    return settled([unsteady], { operations, lines, events, setup, watchedTo: END_US })[0];
  };
  const slow = slowedTo(600_000);
  t.match(await resultOf(slow, { busyShare: 0.02 }), { verdict: "fail" }, "an idle VM");
  t.match(await resultOf(slow, { isEmulated: false }), { verdict: "fail" }, "under KVM");
  t.match(await resultOf(slowedTo(600_000)), {
    verdict: "unknown",
    why: /did not catch up with the load\. Try --rate 0\.8$/,
  });
  t.match(await resultOf(slowedTo(Infinity)), { verdict: "fail" }, "a hang");
  const stalls: Model = (now) => now + (Math.floor(now / 1e6) % 3 === 0 ? 2e6 : 90_000);
  t.match(await resultOf(stalls), { verdict: "fail" }, "stalls between prompt replies");
});

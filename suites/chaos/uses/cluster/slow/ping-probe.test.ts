/** The probe of a live cluster finds failures that its open connection does not show. */
import { PassThrough } from "node:stream";
import t, { type Test } from "tap";
import { DiskStalls } from "../../../../../chaos/uses/cluster/incidents/disk-stalls.ts";
import {
  type PingOptions,
  PingProbe,
} from "../../../../../chaos/uses/cluster/incidents/ping-probe.ts";
import { asRunEvent } from "../../../../../harness/record/events.ts";
import { waitFor } from "../../../../support/command.ts";

const never = (): Promise<never> => new Promise(() => undefined);
const SERVING = { cost: "message", ping: () => Promise.resolve() } as const;

// The clock moves only between turns of the event loop, so a busy machine makes no reply late.
let nowMs = 1;
performance.now = () => nowMs;
setInterval(() => {
  nowMs += 1;
}, 1).unref();

function lateReply(): Promise<unknown> {
  const dueMs = nowMs + 40;
  return waitFor(() => nowMs > dueMs);
}

/** @param opens the outcome of each attempt at a session. Later ones get no reply */
function probeOf(t: Test, ...opens: readonly PingOptions["open"][]) {
  const seen = { opens: 0, replies: 0, lateFailures: 0 };
  const probe = new PingProbe({
    open(dial) {
      seen.opens += 1;
      return (opens[seen.opens - 1] ?? never)(dial);
    },
    dial: () => new PassThrough(),
    paceOf: () => ({ quickMs: 2, slowMs: 5, patienceMs: 20, renewFactor: 1 }),
    isSwitchUp: () => true,
    onReply() {
      seen.replies += 1;
    },
    onLateFailure() {
      seen.lateFailures += 1;
    },
  });
  t.teardown(() => probe.stop());
  return { probe, seen };
}

await t.test("a server that opens no new session is down, since an unknown time", async (t) => {
  const { probe, seen } = probeOf(t, async () => ({ ...SERVING, renewMs: 10 }));
  await waitFor(() => seen.lateFailures);
  const { replies, opens } = seen;
  await waitFor(() => seen.opens > opens);
  t.has(seen, { replies, lateFailures: 1 });
  t.notOk(probe.isIgnored());
});

await t.test("a guest that closes only at its exit or a timeout still ignores pings", async (t) => {
  for (const ending of [() => Promise.reject(new Error("refused")), lateReply]) {
    const endings = [ending];
    const ping = (): Promise<unknown> => (endings.pop() ?? never)();
    const { probe, seen } = probeOf(t, async () => ({ cost: "connection", ping }));
    await waitFor(() => seen.opens > 3);
    t.ok(await waitFor(() => probe.isIgnored()));
  }
});

await t.test("one stuck connection does not hide a recovery", async (t) => {
  const { probe, seen } = probeOf(
    t,
    never,
    ...Array.from({ length: 20 }, () => async () => SERVING),
  );
  t.ok(probe.isIgnored());
  await waitFor(() => seen.replies > 5);
  t.equal(seen.lateFailures, 0);
});

await t.test(
  "a wait for the disk ends at the next boot, and a replaced host's is none",
  async (t) => {
    const wait = { source: "host a", what: "guest-disk-wait", isOver: false, waitedUs: 100 };
    const stalls = new DiskStalls();
    const events = [asRunEvent({ ...wait, at: 200 })];
    const take = (active: string | null, now: number) =>
      stalls.take(events, { vm: "vm1", active }, now);
    t.same(take("a", 300), [{ from: 100, to: 300, isCompleted: false }]);
    events.push(asRunEvent({ at: 400, source: "host b", what: "guest-mounted" }));
    t.same(take(null, 500), [{ from: 100, to: 400, isCompleted: false }]);
    events.push(asRunEvent({ ...wait, at: 600 }));
    t.same(take("b", 700), []);
  },
);

await t.test("refusals show an outage, unless the guest refused the first ping too", async (t) => {
  const refuse = (): Promise<never> => Promise.reject(new Error("refused"));
  const refusals = Array.from({ length: 10_000 }, () => refuse);
  const always = probeOf(t, ...refusals);
  const later = probeOf(t, async () => ({ cost: "connection", ping: refuse }), ...refusals);
  await waitFor(() => always.seen.opens > 3 && later.seen.opens > 3);
  t.ok(always.probe.isIgnored());
  t.notOk(later.probe.isIgnored());
});

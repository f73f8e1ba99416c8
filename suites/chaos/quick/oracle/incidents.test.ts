/** A live incident agrees with the oracle. The real probe and tracker run on a simulated clock. */
import assert from "node:assert/strict";
import fc from "fast-check";
import t from "tap";
import { WRITE_PACE } from "../../../../chaos/uses/cluster/incidents/pace.ts";
import { IncidentTracker } from "../../../../chaos/uses/cluster/incidents/tracker.ts";
import { WriteLog } from "../../../../chaos/uses/cluster/incidents/write-log.ts";
import { WriteProbe } from "../../../../chaos/uses/cluster/incidents/write-probe.ts";
import { longestOf } from "../../../../harness/check/recovery/gaps.ts";
import { type TimedWrite, waitsOf } from "../../../../harness/check/recovery/probe-waits.ts";
import {
  APPLICATIONS,
  type Application,
  endOf,
  FAULT_AT_MS,
  replyTo,
  TIMEOUT_MS,
} from "../../../support/oracle/applications.ts";
import { downtime, timeToRedundancy, type Write } from "../../../support/oracle/figures.ts";
import { sized } from "../../../support/size.ts";

const DRAWS = { seed: 1, numRuns: sized({ small: 25, full: 500 }) };
const FAULT = { label: "a fault", at: 1_000 * FAULT_AT_MS, isActive: true };

const newTracker = (): IncidentTracker =>
  new IncidentTracker({
    vm: "vm1",
    now: 0,
    sites: [],
    site: "a",
    resolutionMs: 20,
    wallTimeOf: String,
  });

/** Replaces the timers until it is disposed. No real timer can fire meanwhile. */
function simulatedClock() {
  const timers = new Set<{ readonly at: number; readonly act: () => void }>();
  const real = { setTimeout, clearTimeout };
  let now = 0;
  performance.now = () => now;
  Object.assign(globalThis, {
    setTimeout(act: () => void, ms: number) {
      const timer = { at: now + ms, act };
      timers.add(timer);
      return timer;
    },
    clearTimeout: timers.delete.bind(timers),
  });
  return {
    async advanceTo(until: number): Promise<void> {
      for (;;) {
        const [next] = [...timers].filter(({ at }) => at <= until).sort((a, b) => a.at - b.at);
        now = next?.at ?? until;
        if (next === undefined) return;
        timers.delete(next);
        next.act();
        await Promise.resolve();
      }
    },
    [Symbol.dispose]() {
      Object.assign(globalThis, real);
      Reflect.deleteProperty(performance, "now");
    },
  };
}

async function watch(application: Application, isCommand: boolean, fault = FAULT) {
  using clock = simulatedClock();
  const tracker = newTracker();
  const log: Write[] = [];
  const probe = new WriteProbe({
    session: {
      invoke(_method, _args, done) {
        const sentAt = performance.now();
        const { type, at } = replyTo(sentAt, application);
        log.push({ sentAt: 1_000 * sentAt, endedAt: 1_000 * at, type });
        const ending = type === "ok" ? { kind: type, value: null } : { kind: type, error: "503" };
        setTimeout(() => done(ending), at - sentAt);
      },
      close: () => undefined,
    },
    pace: WRITE_PACE,
    onAcknowledged: ({ periodMs, lateMs }) =>
      tracker.acknowledged(1_000 * performance.now(), periodMs, lateMs),
    onSent: () => {
      const end = tracker.writeLog.sent(1_000 * performance.now());
      return (kind) => end(1_000 * performance.now(), kind);
    },
    onFailed: () => tracker.writeFailed(),
  });
  const endMs = endOf(application);
  const ended: ReturnType<IncidentTracker["observe"]>[] = [];
  for (let ms = 100; ms <= endMs; ms += 100) {
    await clock.advanceTo(ms);
    if (isCommand && ms === FAULT_AT_MS - 100) void probe.quicken();
    const causes = ms < FAULT_AT_MS ? [] : [fault];
    ended.push(tracker.observe({ now: 1_000 * ms, causes, isRedundant: true, changedAt: 0 }));
  }
  const until = 1_000 * performance.now();
  return {
    incident: tracker.current() ?? ended.findLast(Boolean),
    range: downtime(log, { from: FAULT.at, until, periodUs: 1_000 * WRITE_PACE.slowMs }),
  };
}

await t.test("downtime, with cold starts, queues, several outages and no recovery", async (t) => {
  const property = fc.asyncProperty(APPLICATIONS, fc.boolean(), async (application, isCommand) => {
    const { incident, range } = await watch(application, isCommand);
    const [least, most] = range;
    const ms = Number(incident?.downtimeMs);
    assert.ok(ms >= least / 1_000 && ms <= most / 1_000, `${ms} ms, not ${least}..${most} µs`);
    assert.equal(incident?.isLowerBound === true, !application.recovers);
    assert.ok(Number(incident?.outages) >= application.outages.length);
  });
  await fc.assert(property, DRAWS);
  t.pass(`${DRAWS.numRuns} applications`);
});

await t.test("a slow application has no outage, and one failed write is one", async (t) => {
  for (const ms of [2, 350, 800, 2_500]) {
    const steady = { coldMs: ms, warmMs: ms, stallMs: 0, hangMs: 0, outages: [], recovers: true };
    t.has((await watch(steady, true)).incident, { outages: 0 }, `${ms} ms`);
  }
  const outages = [{ how: "refuses" as const, downMs: 50, upMs: 3_000 }];
  const brief = { coldMs: 2, warmMs: 2, stallMs: 0, hangMs: 0, outages, recovers: true };
  t.has((await watch(brief, true)).incident, { outages: 1 });
});

await t.test("one hung write is the downtime, and its incident waits for it", async (t) => {
  const quick = { coldMs: 2, warmMs: 2, stallMs: 0, hangMs: 0, outages: [], recovers: true };
  const crash = { ...FAULT, isActive: false };
  const outages = [{ how: "refuses" as const, downMs: 1_600, upMs: 3_000 }];
  const late = await watch({ ...quick, outages, hangMs: 9_000 }, true, crash);
  t.has(late.incident, { state: "over", downtimeMs: 9_000, isLowerBound: undefined });
  const drops = [{ how: "drops" as const, downMs: 50, upMs: 3_000 }];
  const lost = await watch({ ...quick, outages: drops }, true, crash);
  t.has(lost.incident, { state: "over", downtimeMs: TIMEOUT_MS - 2, outages: 1 });
  t.has((await watch({ ...quick, outages }, true, crash)).incident, { downtimeMs: 1_700 });
});

await t.test("a write that is overtaken during a slow read does not hang yet", async (t) => {
  const log = new WriteLog();
  log.sent(0)(1e3, "ok");
  log.sent(1e6);
  log.excuse(1.5e6, 2e6);
  const overtaking = log.sent(2e6);
  log.excuse(2e6, 3e6);
  overtaking(3e6, "ok");
  t.equal(log.hasHungWrite(), false);
  log.sent(4e6)(4.1e6, "ok");
  t.equal(log.hasHungWrite(), true, "it hangs if a write overtakes it after the read");
  log.excuse(5e6, 6e6);
  t.equal(log.hasHungWrite(), true, "the next read does not hide that");
});

await t.test("a few recent writes give the same wait as a run's whole history", async (t) => {
  const ending = fc.tuple(fc.integer({ min: 1, max: 8e6 }), fc.boolean());
  const property = fc.property(fc.array(ending, { minLength: 100 }), (endings) => {
    const writes = endings.map(([tookUs, isAnswered], index): TimedWrite => {
      return { sentAt: 1e6 * index, endedAt: 1e6 * index + tookUs, isAnswered };
    });
    const log = new WriteLog();
    log.beginIncident(0);
    const ends = new Map<TimedWrite, ReturnType<WriteLog["sent"]>>();
    const endBy = (now: number): void => {
      for (const [{ endedAt, isAnswered }, end] of ends)
        if (endedAt <= now) end(endedAt, isAnswered ? "ok" : "info");
    };
    for (const write of writes) {
      endBy(write.sentAt);
      ends.set(write, log.sent(write.sentAt));
      assert.ok(log.size <= 35, `it holds ${log.size}`);
    }
    endBy(Infinity);
    const { spans } = waitsOf(writes, { from: 0, to: 0 });
    assert.deepEqual(longestOf(log.waits(Infinity)), longestOf(spans));
  });
  t.doesNotThrow(() => fc.assert(property, DRAWS));
});

await t.test("a write that an audit holds has not waited", async (t) => {
  const tracker = newTracker();
  tracker.writeLog.beginIncident(0);
  const end = tracker.writeLog.sent(0);
  tracker.excuse(0, 9e6);
  end(9e6 + 2_000, "ok");
  t.same(tracker.writeLog.waits(10e6), []);
});

await t.test("time to redundancy, with losses between two observations", async (t) => {
  const times = fc.uniqueArray(fc.integer({ min: FAULT.at + 1, max: FAULT.at + 5e6 }));
  const property = fc.property(times, fc.boolean(), (drawn, onlySlows) => {
    const reports = [0, ...drawn]
      .sort((a, b) => a - b)
      .map((at, index) => ({ at, host: "b", isDuplex: index % 2 === 0 }));
    const tracker = newTracker();
    for (let now = FAULT.at; now <= FAULT.at + 5e6; now += 100_000) {
      const { at: changedAt = 0, isDuplex: isRedundant = true } =
        reports.findLast(({ at }) => at <= now) ?? {};
      const changes = reports
        .filter(({ at }) => at > now - 100_000 && at <= now)
        .map(({ at, isDuplex }) => ({ at, state: isDuplex ? "redundant" : "lost" }) as const);
      tracker.observe({ now, causes: [{ ...FAULT, onlySlows }], isRedundant, changedAt, changes });
    }
    const { us, losses } = timeToRedundancy(
      [{ at: 0, host: "a", isDuplex: true }, ...reports],
      onlySlows ? [] : [{ at: FAULT.at, surely: Infinity, perhaps: Infinity }],
      { from: FAULT.at, to: Infinity },
    );
    assert.equal(tracker.current()?.redundantMs ?? Infinity, us / 1_000);
    assert.equal(tracker.current()?.redundancyLosses, losses);
  });
  t.doesNotThrow(() => fc.assert(property, DRAWS));
});

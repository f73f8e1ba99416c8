/** The rate and the timeout for an application whose requests take seconds under the emulator. */
import t from "tap";
import type { Ending, Endpoint } from "../../../harness/rig/connection.ts";
import type { WorkloadSpec } from "../../../harness/rig/rig.ts";
import { slowerPeriodUs } from "../../../harness/workload/probe/capacity.ts";
import { choosePace } from "../../../harness/workload/probe/probe-pace.ts";
import { virtualClock } from "./model-application.ts";

/** The application serves one request at a time. */
async function paceFor(workMs: number, warmsEmulator: boolean, given: object = {}) {
  const clock = virtualClock();
  let freeAt = 0;
  const session = {
    invoke(_method: string, _args: unknown, done: (ending: Ending) => void) {
      freeAt = Math.max(freeAt, clock.now()) + 1_000 * workMs;
      clock.after(freeAt - clock.now(), () => done({ kind: "ok", value: null }));
    },
    close: () => undefined,
  };
  const spec = { probePeriodMs: 20, choosesRate: true, warmsEmulator, timeoutBeyondWarmUpMs: 0 };
  const { periodUs, timeoutMs, openMax } = await choosePace(clock, {
    spec: { ...spec, ...given } as WorkloadSpec,
    places: [{ target: { dial: () => session } as unknown as Endpoint }],
    beganAt: 0,
    deadline: 120e6,
    isClosed: () => false,
  });
  return { rate: 1e6 / periodUs, timeoutMs, openMax, tookMs: clock.now() / 1_000 };
}

await t.test("an emulated application is at most half busy", async (t) => {
  for (const workMs of [20, 130, 499, 501, 900, 1_500, 5_000]) {
    const { rate, timeoutMs, tookMs, openMax } = await paceFor(workMs, true);
    const busy = (rate * workMs) / 1_000;
    t.ok(busy > 0.25 && busy <= 0.5, `${rate} a second for requests of ${workMs} ms`);
    t.ok(Number(timeoutMs) >= tookMs, "the timeout covers another warm-up");
    t.equal(openMax, 1);
    t.ok(tookMs <= 3 * (250 + workMs), "one that is steady is not warmed further");
  }
});

await t.test("a given rate gets the open writes that it needs", async (t) => {
  const given = { choosesRate: false, probePeriodMs: 100, timeoutMs: 20_000 };
  t.match(await paceFor(200, true, given), { rate: 10, openMax: 4, timeoutMs: 20_000 });
  t.equal((await paceFor(200, false)).openMax, undefined, "only an emulator has a limit");
});

await t.test("only an emulator's rate falls below one a second", async (t) => {
  t.equal((await paceFor(1_500, false)).rate, 1);
  t.equal(slowerPeriodUs(1e6), 1e6);
  t.same(
    [1e6, 2e6, 5e6, 10e6].map((periodUs) => slowerPeriodUs(periodUs, true)),
    [2e6, 5e6, 10e6, 10e6],
  );
});

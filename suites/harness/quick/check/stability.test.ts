/** The rule for restarts, for services that Docker runs: beside a guest, or under `--system`. */
import t from "tap";
import { checkApplication, watchStability } from "../../../../harness/check/services/stability.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";

const event = (s: number, what: string, fields = {}) =>
  ({ at: Math.round(s * 1e6), source: "harness", what, ...fields }) as RunEvent;
const faultAt = (s: number) =>
  event(s, "fault", { state: "injected", fault: "kill-host", target: "a", atInjectUs: s * 1e6 });
const crashesAt = (times: readonly number[], status = 1) =>
  times.flatMap((s) => [
    event(s, "exit", { process: "worker", status, expected: true, isCrash: true }),
    event(s + 0.1, "started", { process: "worker" }),
  ]);
const every = (period: number, from: number) =>
  Array.from({ length: 200 }, (_, index) => from + index * period);
const RUN = [event(0, "application"), faultAt(20), event(25, "converged")];

/** The wait begins at `fromS`. */
async function watched(script: readonly RunEvent[], fromS = 26) {
  const future = [...RUN, ...script].sort((left, right) => left.at - right.at);
  const events: RunEvent[] = [];
  let now = 0;
  const waitFor = async (isMet: () => boolean, deadline: number): Promise<boolean> => {
    for (; ; now += 100_000) {
      while ((future[0]?.at ?? Infinity) <= now) events.push(future.shift() as RunEvent);
      if (isMet() || now >= deadline) return isMet();
    }
  };
  await waitFor(() => false, fromS * 1e6);
  const report = (what: string, fields: object) => events.push(event(now / 1e6, what, fields));
  await watchStability({ events: () => events, now: () => now, waitFor, report });
  return { ...checkApplication(events)[0], endedAtS: now / 1e6 };
}

await t.test("a service that keeps crashing fails", async (t) => {
  const loop = { verdict: "fail", why: /^worker keeps crashing/ };
  t.match(await watched(crashesAt(every(2, 21))), loop);
  t.match(await watched(crashesAt(every(2, 1))), loop, "also from before the fault");
  t.match(await watched(crashesAt(every(2, 21), 0)), loop, "with status 0");
  t.match(await watched(crashesAt(every(12, 12))), loop, "12 s after each start");
  t.match(await watched(crashesAt([21, 22]).slice(0, -1)), loop, "in Docker's back-off");
});

await t.test("one that then stays up passes", async (t) => {
  const pass = { verdict: "pass" };
  t.same(await watched([]), { endedAtS: 26 }, "without a restart there is no check and no wait");
  t.match(await watched(crashesAt([20.5])), { ...pass, endedAtS: 31.1 });
  t.match(await watched(crashesAt([20.5, 21, 22, 24, 28])), pass, "until its database is back");
  t.match(await watched(crashesAt([70]), 71), pass, "one crash, after the deadline");
  t.match(await watched(crashesAt(every(12, 12), 0), 75), pass, "a worker that ends itself");
  const series = [faultAt(40), faultAt(60), ...crashesAt([20.5, 40.5, 60.5])];
  t.match(await watched(series, 65), { ...pass, endedAtS: 71.1 }, "one crash at each failover");
});

await t.test("a record that has no wait fails by its crashes after the recovery", async (t) => {
  const resultOf = (times: readonly number[]) =>
    checkApplication([...RUN, ...crashesAt(times).filter(({ what }) => what === "exit")]);
  t.match(resultOf([21, 23, 27, 35]), [{ verdict: "fail", why: /4 times after the last fault/ }]);
  t.same(resultOf([21, 22, 23, 26]), []);
});

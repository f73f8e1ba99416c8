/** The read-back of a live cluster adds nothing to the downtime that the cluster measures. */

import { connect, type Socket } from "node:net";
import { setTimeout } from "node:timers/promises";
import t from "tap";
import { ApplicationWatch } from "../../../../../chaos/uses/cluster/incidents/application-watch.ts";
import { IncidentTracker } from "../../../../../chaos/uses/cluster/incidents/tracker.ts";
import type { WriteFigures } from "../../../../../harness/record/incidents.ts";
import { realClock } from "../../../../../harness/workload/real-clock.ts";
import { parseRequestFile } from "../../../../../harness/workload/requests/syntax/file.ts";
import { endpointOf } from "../../../../harness/workload/bench.ts";
import { COUNTED, Store } from "../../../../harness/workload/requests/store.ts";
import { waitFor } from "../../../../support/command.ts";
import { servicesOf, shopOf } from "../live-store.ts";

const COUNT_MS = 4_000;

await t.test("a COUNT that blocks the application is no outage", async (t) => {
  const store = new Store();
  const port = await shopOf(store).listen(t);
  const now = (): number => Math.round(1_000 * performance.now());
  const services = servicesOf(store);
  let countMs = 0;
  let counting: Promise<unknown> = Promise.resolve();
  const run = async () => {
    counting = setTimeout(countMs);
    await counting;
    return services.run();
  };
  const tunnel = (): Socket => {
    const socket = connect(port, "127.0.0.1");
    socket.cork();
    void counting.then(() => socket.uncork());
    return socket;
  };
  const target = { ...endpointOf(port), tunnel, services: { ...services, run } };
  const wallTimeOf = (at: number): string => new Date(at / 1_000).toISOString();
  const options = { vm: "vm1", now: now(), sites: [], site: "a", resolutionMs: 20, wallTimeOf };
  const tracker = new IncidentTracker(options);
  const file = parseRequestFile(COUNTED, "/a.http", {});
  const seen: { figures?: WriteFigures; slowestMs: number } = { slowestMs: 0 };
  let turnAt = now();
  const turn = (): number => {
    const from = turnAt;
    turnAt = now();
    watch.excuseSlowRead(from, turnAt);
    return turnAt;
  };
  const watch: ApplicationWatch = new ApplicationWatch({
    requests: { file, clock: realClock(now), target, services: ["db"], isEmulated: false },
    tracker,
    now: () => (store.ids.length === 0 ? now() : turn()),
    onFigures: (_incident, figures) => Object.assign(seen, { figures }),
    onAcknowledged: (ms) => Object.assign(seen, { slowestMs: Math.max(seen.slowestMs, ms) }),
  });
  const causes: { label: string; at: number; isActive: boolean }[] = [];
  const timer = setInterval(() => {
    tracker.observe({ now: turn(), causes, isRedundant: true, changedAt: 0 });
    watch.observe(causes, "a", false);
  }, 100);
  t.teardown(() => {
    clearInterval(timer);
    watch.stop();
  });
  await waitFor(() => watch.status().readBack?.state === "ready");
  countMs = COUNT_MS;
  causes.push({ label: "delay-link of a", at: now(), isActive: true });
  await waitFor(() => seen.figures?.state === "checked" && seen.slowestMs > COUNT_MS / 2);
  t.has(seen.figures, { lost: 0 });
  t.has(tracker.current(), { isPartial: false, outages: 0 });
  t.ok(Number(tracker.current()?.downtimeMs) < COUNT_MS / 2, "the wait is left out");
});

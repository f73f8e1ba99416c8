/**
 * The web console's probe, a client that writes periodically, measures a server's latency and
 * downtime without overloading it. Time is simulated.
 */
import t from "tap";
import {
  applicationSource,
  LatencyProbe,
} from "../../../../../chaos/uses/cluster/console/latency-probe.ts";
import type { LiveContext } from "../../../../../chaos/uses/cluster/context.ts";
import type { ClusterStatus } from "../../../../../chaos/uses/cluster/control/control.ts";
import type { WatchListener } from "../../../../../chaos/uses/cluster/incidents/watch.ts";
import { createClock } from "../../../../../harness/bed/sim/clock.ts";

/** Returns when the write is answered, in milliseconds, or null if it never is. */
type Server = (key: string, now: number) => number | null;

/** The console's figures after 5 s. */
function watch(server: Server): { downtime: unknown; latency: unknown } {
  const clock = createClock({ below: () => 0 });
  const clientClock = { ...clock, isReal: false, until: async () => true };
  const probe = new LatencyProbe("vm1", { now: () => clock.now(), clientClock }, () => ({
    isOpen: () => true,
    invoke(_method, [key], done) {
      const at = server(String(key), clock.now() / 1_000);
      if (at !== null)
        clock.after(1_000 * at - clock.now(), () => done({ kind: "ok", value: null }));
    },
    close: () => undefined,
  }));
  probe.start();
  while (clock.now() < 5_000_000) clock.step();
  const [downtime, latency] = probe.series.advance(5, []).facts;
  return { downtime: downtime?.value, latency: latency?.value };
}

/** A write holds its lock for `commitMs`, and others with the same lock wait. */
function locking(commitMs: number, lockOf: (key: string) => string): Server {
  const freeAt = new Map<string, number>();
  return (key, now) => {
    const doneAt = Math.max(now, freeAt.get(lockOf(key)) ?? 0) + commitMs;
    freeAt.set(lockOf(key), doneAt);
    return doneAt;
  };
}

await t.test("a server with one writer and commits longer than the period", async (t) => {
  t.match(watch(locking(11, () => "all")), { downtime: "none", latency: /^11(\.0)? ms/ });
});

await t.test("a distant server with row locks", async (t) => {
  t.match(watch(locking(400, (key) => key)), { downtime: "none", latency: /^400(\.0)? ms/ });
});

await t.test("requests that are never answered do not hide the recovery", async (t) => {
  const { downtime } = watch((_key, now) => (now > 1_000 && now < 4_000 ? null : now + 1));
  t.match(downtime, /^3,0\d\d ms/);
});

await t.test("a new page has the application's last minute, with its outage", async (t) => {
  let now = 0;
  const listeners = new Set<WatchListener>();
  const context = { incidents: { listeners }, rig: { now: () => 1e6 * now } } as LiveContext;
  const status = { vm: "vm1", application: { site: "a", writes: "serving" } } as ClusterStatus;
  const source = applicationSource(context, status);
  for (now = 1; now <= 100; now += 1)
    if (now <= 80 || now >= 85) for (const listener of listeners) listener.acknowledged?.(7);
  now = 100.5;
  source?.start();
  const { points = [] } = source?.series.advance(now, []) ?? {};
  const at = (time: number) => points.find(({ to }) => to >= time)?.writeP50Ms?.toFixed(0);
  t.ok(Number(points[0]?.to) < 41, "it starts a minute ago");
  t.same([45, 79.5, 83, 86, 100].map(at), ["7", "7", undefined, "7", "7"]);
});

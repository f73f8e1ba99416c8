/**
 * The workload of one run. It waits for the guest, applies load, and finally reads every key that
 * may exist.
 */
import type { Micros } from "../record/types.ts";
import type { WorkloadSpec } from "../rig/rig.ts";
import { createBulk } from "./bulk.ts";
import type { Choice } from "./choice.ts";
import { type ClosedLoopClient, startClient } from "./client.ts";
import { createConnection, type Target } from "./connection.ts";
import { type IdleClient, startIdleClient } from "./idle-client.ts";
import { startLagMeter } from "./lag-meter.ts";
import {
  dealt,
  type KeySpace,
  keySpacesOf,
  type Place,
  placesOf,
  type SiteTarget,
  sharedProbePeriodMs,
} from "./places.ts";
import { PROBE_PERIOD_US, type Probe, startProbe } from "./probe.ts";
import { type ProbeCleaner, startProbeCleaner } from "./probe-cleaner.ts";
import type { Recorder } from "./recorder.ts";

export interface RunningWorkload {
  /** Marks the phase; a fault window lasts from `fault` to the next `calm` or the end. */
  phase(name: "calm" | "fault"): void;
  /**
   * Stops the load, then reads every key, retrying until `deadline`. Resolves when the history is
   * complete.
   */
  finish(deadline: Micros): Promise<void>;
}

export interface WorkloadOptions {
  readonly spec: Omit<WorkloadSpec, "sites">;
  /** One entry for each VM and site. */
  readonly targets: readonly SiteTarget<Target>[];
  readonly recorder: Recorder;
  readonly now: () => Micros;
  /** Limit on live probe keys, and separately on live write-once keys. Default 8,000. */
  readonly liveMax?: number;
}

const LIVE_MAX = 8_000;
const READ_CONNECTIONS = 4;
const PING_EVERY_MS = 5;

/** Resolves when the guest replies to a PING. Retries indefinitely. */
export function untilAnswered(target: Target): Promise<void> {
  return new Promise((resolve) => {
    const ping = (): void => {
      connection.send(["PING"], (answer) => {
        const isAnswered = answer.kind === "reply" && answer.reply.kind === "simple";
        if (isAnswered) {
          connection.close();
          resolve();
        } else setTimeout(ping, PING_EVERY_MS);
      });
    };
    const connection = createConnection(target);
    ping();
  });
}

/** The open-loop probe of one place. */
interface Probing {
  readonly place: Place<Target>;
  readonly probe: Probe;
  readonly cleaner: ProbeCleaner;
}

/** Starts immediately with the warm-up phase. */
export function startWorkload(options: WorkloadOptions): RunningWorkload {
  const { recorder, now, spec, targets, liveMax = LIVE_MAX } = options;
  recorder.phase("warm-up");
  let isFaultWindow = false;
  const lag = startLagMeter(now, (lagUs) => recorder.lag(lagUs));
  const places = placesOf(targets, recorder);
  const spaces = keySpacesOf(spec, places, liveMax);
  const probing = spec.kind === "none" ? [] : startProbes(options, places, (us) => lag.observe(us));
  const clients = spaces.flatMap((space) =>
    space.clients.map(({ place, client }) =>
      startClient({
        ...place,
        load: client,
        thinkMs: spec.thinkMs,
        isFaultWindow: () => isFaultWindow,
      }),
    ),
  );
  const idle = dealt(spec.idleClients ?? 0, places).map((place, index) =>
    startIdleClient(`idle${index}`, place.recorder, (on) => createConnection(place.target, on)),
  );
  return {
    phase(name) {
      isFaultWindow = name === "fault";
      for (const { cleaner } of probing) {
        cleaner.measuring(isFaultWindow);
      }
      recorder.phase(name);
    },
    async finish(deadline) {
      await endLoad({ recorder, probing, clients }, deadline - now());
      recorder.phase("final-reads");
      const withinUs = deadline - now();
      await Promise.all(spaces.map((space) => readAll(space, liveKeys(space, probing), withinUs)));
      await wakeAll(idle, deadline - now());
      lag.stop();
      recorder.phase("end");
    },
  };
}

function startProbes(
  { spec, now, liveMax = LIVE_MAX }: WorkloadOptions,
  places: readonly Place<Target>[],
  late: (lateUs: number) => void,
): readonly Probing[] {
  const vms = new Set(places.map(({ vm }) => vm)).size;
  const periodUs =
    1_000 * (spec.probePeriodMs ?? sharedProbePeriodMs(PROBE_PERIOD_US / 1_000, vms));
  return places.map((place) => {
    const probe = startProbe({ ...place, now, late, periodUs });
    const own = Math.ceil((liveMax * vms) / places.length);
    const cleaner = startProbeCleaner({ ...place, live: probe.live, liveMax: own });
    return { place, probe, cleaner };
  });
}

async function endLoad(
  by: {
    readonly recorder: Recorder;
    readonly probing: readonly Probing[];
    readonly clients: readonly ClosedLoopClient[];
  },
  withinUs: Micros,
): Promise<void> {
  const closeAll = (): void => {
    for (const { probe, cleaner } of by.probing) {
      probe.close();
      cleaner.close();
    }
    for (const client of by.clients) client.close();
  };
  for (const { probe } of by.probing) probe.stop();
  for (const client of by.clients) client.stop();
  const late = setTimeout(closeAll, Math.max(0, withinUs / 1_000));
  await Promise.all(by.probing.map(({ cleaner }) => cleaner.end()));
  await by.recorder.idle();
  clearTimeout(late);
  closeAll();
}

async function wakeAll(idle: readonly IdleClient[], withinUs: Micros): Promise<void> {
  const replies = idle.map((client) => new Promise<void>((resolve) => client.wake(resolve)));
  let late: NodeJS.Timeout | undefined;
  await new Promise((resolve) => {
    late = setTimeout(resolve, Math.max(0, withinUs / 1_000));
    void Promise.all(replies).then(resolve);
  });
  clearTimeout(late);
  for (const client of idle) client.close();
}

function liveKeys(
  { load, places }: KeySpace<Target>,
  probing: readonly Probing[],
): readonly Choice[] {
  const probed = probing
    .filter(({ place }) => places.includes(place))
    .flatMap(({ probe }) => probe.live.items());
  return [
    ...(load?.finalReads() ?? []),
    ...probed.map((key): Choice => ({ f: "read", key, value: null, role: "readback" })),
  ];
}

async function readAll(
  { places }: KeySpace<Target>,
  keys: readonly Choice[],
  withinUs: Micros,
): Promise<void> {
  if (keys.length === 0) return;
  const bulk = createBulk(places, READ_CONNECTIONS);
  const batch = bulk.start(keys, true);
  const late = setTimeout(
    () => {
      batch.abandon();
      bulk.close();
    },
    Math.max(0, withinUs / 1_000),
  );
  await batch.served;
  clearTimeout(late);
  bulk.close();
}

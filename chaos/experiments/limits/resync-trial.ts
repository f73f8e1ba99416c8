/**
 * Times a full resync of a small disk while the user's load runs. It writes filler data, kills the
 * standby, replaces its disk with an empty one and restarts it. The report extrapolates the time to
 * `--data-size`.
 */
import type { Micros } from "../../../harness/record/types.ts";
import { type ClusterSpec, has, type Rig } from "../../../harness/rig/rig.ts";
import { timingOf } from "../../../harness/rig/sites.ts";
import { MIB } from "../../../harness/support/input/text-file.ts";
import { guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { invariant } from "../../../node/core/invariant.ts";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import type { Measurement } from "../../../reports/limits/sweep.ts";
import { watchBandwidth } from "./bandwidth.ts";
import { impaired } from "./conditions.ts";
import type { Experiment } from "./experiment.ts";
import { prepareRequests, writesOf } from "./latency.ts";
import { FILLER_BYTES, Incomplete } from "./load.ts";
import { TimedRequests } from "./timed.ts";

/**
 * How much filler to write: what the link's spare bandwidth carries in `seconds`, within these
 * bounds. The first round trips of the copy then hardly affect its rate.
 */
const FILL = { seconds: 2, minBytes: MIB / 4, maxBytes: 20 * MIB } as const;
/** 64 MiB of memory and a volume of 128 MiB, which a WebAssembly guest needs to hold the filler. */
const ROOM = { memoryPages: 1_024, volumeBlocks: 32_768 } as const;
/** The load first runs alone for at least this many requests and seconds, to count its bytes. */
const NEED = { requests: 20, seconds: 1 } as const;
/** The longest wait for an event. A slower copy gets under a fifteenth of the spare bandwidth. */
const PATIENCE_US = 30_000_000;
/** The load starts this long before the copy. What it writes until then is copied uncounted. */
const HEAD_START_US = 50_000;

type Source = ReturnType<typeof writesOf>;

/** The cluster for this measurement: Level 2 (mirrored disk), with room for the filler. */
export function resyncSpecOf(spec: ClusterSpec): ClusterSpec {
  const hasRoom = guestOf(spec).wasm === undefined;
  return { ...spec, level: 2, ...(!hasRoom && ROOM) };
}

/** Bytes a second. Null if the bed cannot count them. */
async function measureNeed(experiment: Experiment, source: Source): Promise<number | null> {
  const { bed, session, rate } = experiment;
  const requests = new TimedRequests(bed.rig, { ...source, rate, seed: session.plan.seed });
  const neededSince = await watchBandwidth(experiment, requests);
  try {
    await requests.runTo(Math.max(NEED.requests, Math.ceil(NEED.seconds * (rate ?? 0))));
    await requests.finish();
    return (await neededSince())?.needed ?? null;
  } finally {
    requests.close();
  }
}

/** Bytes a second of the load alone. Null if the bed cannot count them. */
export async function countLoad(experiment: Experiment): Promise<number | null> {
  const source = (await prepareRequests(experiment)) ?? writesOf(experiment);
  return impaired(experiment, () => measureNeed(experiment, source));
}

async function fill({ load, impairment }: Experiment, needed: number): Promise<void> {
  const carried = FILL.seconds * (1_000 * (impairment?.rateKBps || Infinity) - needed);
  const bytes = Math.max(FILL.minBytes, Math.min(FILL.maxBytes, carried));
  const loop = { site: "a", inFlight: 8, count: Math.ceil(bytes / FILLER_BYTES) } as const;
  await load.run(load.filler, loop);
  // A guest that compacts its log would otherwise write all of it again beside the load.
  await load.run(load.emptier, { ...loop, inFlight: 32 });
}

/** @throws Incomplete if the resync does not start */
export async function measureResync(
  experiment: Experiment,
  dataBytes: number,
): Promise<Measurement["resync"]> {
  const { bed, session, rate } = experiment;
  const { rig } = bed;
  const spec = session.plan.topology;
  invariant(has(rig, "disks"), "only a pair is asked for its resync");
  const source = (await prepareRequests(experiment)) ?? writesOf(experiment);
  const needed = await impaired(experiment, () => measureNeed(experiment, source));
  await fill(experiment, rate === undefined ? 0 : (needed ?? 0));
  const standby = rig.resolve("site-b");
  const killedAt = await rig.kill(standby);
  await untilEvent(rig, killedAt, "session", "closed");
  const copiedBytes = BLOCK_SIZE * (await rig.replaceDisk(standby, null));
  return impaired(experiment, async () => {
    const openedAt = await untilEvent(rig, await rig.start(standby), "session", "open");
    await rig.until(openedAt + 1_000 * timingOf(spec).rejoin - HEAD_START_US);
    const requests = new TimedRequests(rig, { ...source, rate, seed: spec.seed });
    try {
      await requests.start();
      const startedAt = await untilEvent(rig, openedAt, "resync", "started");
      const doneAt = await waitForEvent(rig, startedAt, "resync", "done");
      return {
        dataBytes,
        copiedBytes,
        needed,
        ms: doneAt === null ? null : (doneAt - startedAt) / 1_000,
      };
    } finally {
      requests.close();
    }
  });
}

async function untilEvent(rig: Rig, from: Micros, what: string, state: string): Promise<Micros> {
  const at = await waitForEvent(rig, from, what, state);
  if (at === null) throw new Incomplete(`the resync did not start: no event "${what} ${state}"`);
  return at;
}

async function waitForEvent(
  rig: Rig,
  from: Micros,
  what: string,
  state: string,
): Promise<Micros | null> {
  let seen = 0;
  let at: Micros | null = null;
  const hasHappened = (): boolean => {
    const events = rig.events();
    if (events.length === seen) return false;
    seen = events.length;
    const found = events.find(
      (event) => event.at >= from && event.what === what && event["state"] === state,
    );
    at = found?.at ?? null;
    return at !== null;
  };
  await rig.waitFor(hasHappened, rig.now() + PATIENCE_US);
  return at;
}

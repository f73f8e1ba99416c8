/**
 * Times a full resync of a small disk while the user's load runs. It kills the standby, replaces
 * its disk and restarts it. The copy's window opens gradually, so only the rate of its later part is
 * extrapolated to `--data-size`.
 */

import { guestOf } from "../../../../harness/guests/registry.ts";
import { isSimulated } from "../../../../harness/record/beds.ts";
import { PAYLOAD_SHARE, SEGMENT_BYTES } from "../../../../harness/record/tcp.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import { type ClusterSpec, has, type Rig } from "../../../../harness/rig/rig.ts";
import { timingOf } from "../../../../harness/rig/sites.ts";
import { MIB } from "../../../../harness/support/input/text-file.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import type { ResyncTrial } from "../question/method.ts";
import { countBytes, watchBandwidth } from "./bandwidth.ts";
import { FILLER_BYTES, Incomplete } from "./clients.ts";
import { impaired } from "./conditions.ts";
import type { Experiment } from "./experiment.ts";
import { prepareRequests, writesOf } from "./latency.ts";
import { closedLoopOptions } from "./throughput.ts";
import { TimedRequests } from "./timed.ts";
import type { Source } from "./workload-requests.ts";

/** How much to copy: what the link's spare bandwidth carries in `seconds`, within these bounds. */
const COPY = {
  seconds: 4,
  minBytes: MIB / 4,
  maxBytes: { real: 24 * MIB, simulated: 96 * MIB },
} as const;
/** How often the link's byte counters are read during the copy. */
const POLL_US = { real: 10_000, simulated: 1_000 } as const;
/** The shares of the copy between which its rate is taken. Near its end the window drains. */
const LATE_PARTS = [0.35, 0.65, 0.95] as const;
/** 64 MiB of memory and a volume of 128 MiB, which a WebAssembly guest needs to hold the filler. */
const ROOM = { memoryPages: 1_024, volumeBlocks: 32_768 } as const;
/** The load first runs alone for at least this many requests and seconds, to count its bytes. */
const NEED = { requests: 20, rounds: 4, seconds: 1 } as const;
/** The longest wait for an event. A slower copy gets under a fifteenth of the spare bandwidth. */
const PATIENCE_US = 60_000_000;
/** The load starts this long before the copy. What it writes until then is copied uncounted. */
const HEAD_START_US = 50_000;

/** TCP's window has shown its mean after this many lost packets. */
const LOSSES_TO_SETTLE = 100;

/** The cluster for this measurement: Level 2 (mirrored disk), with room for the data to copy. */
export function resyncSpecOf(spec: ClusterSpec, bed: string, scale = 1): ClusterSpec {
  if (isSimulated(bed))
    return {
      ...spec,
      level: 2,
      volumeBlocks: Math.max(spec.volumeBlocks, (scale * COPY.maxBytes.simulated) / BLOCK_SIZE),
    };
  const hasRoom = guestOf(spec).kind !== "wasm";
  return { ...spec, level: 2, ...(!hasRoom && ROOM) };
}

function startLoad(experiment: Experiment, source: Source): TimedRequests {
  const { bed, session, rate, clients } = experiment;

  return new TimedRequests(bed.rig, {
    ...source,
    rate,
    ...closedLoopOptions(experiment, clients),
    seed: session.plan.seed,
  });
}

/** Bytes a second. Null if the bed cannot count them. */
async function measureNeed(experiment: Experiment, source: Source): Promise<number | null> {
  const { rate, clients } = experiment;
  const requests = startLoad(experiment, source);
  const neededSince = await watchBandwidth(experiment, requests);
  try {
    await requests.runTo(
      Math.max(NEED.requests, NEED.rounds * clients, Math.ceil(NEED.seconds * (rate ?? 0))),
    );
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

function bytesToCopy({ bed, impairment }: Experiment, needed: number): number {
  const carried = COPY.seconds * (1_000 * (impairment?.rateKBps || Infinity) - needed);
  return Math.max(
    COPY.minBytes,
    Math.min(COPY.maxBytes[bed.isRealTime ? "real" : "simulated"], carried),
  );
}

async function fill({ load }: Experiment, bytes: number): Promise<void> {
  const loop = { site: "a", inFlight: 8, count: Math.ceil(bytes / FILLER_BYTES) } as const;
  await load.run(load.filler, loop);
  // A guest that compacts its log would otherwise write all of it again beside the load.
  await load.run(load.emptier, { ...loop, inFlight: 32 });
}

/** @throws Incomplete if the resync does not start */
export async function measureResync(
  experiment: Experiment,
  { dataBytes, scale = 1 }: ResyncTrial,
): Promise<Measurement["resync"]> {
  const { bed, session, rate } = experiment;
  const { rig } = bed;
  const spec = session.plan.topology;
  invariant(has(rig, "disks"), "only a pair is asked for its resync");
  const source = (await prepareRequests(experiment)) ?? writesOf(experiment);
  const needed = await impaired(experiment, () => measureNeed(experiment, source));
  const bytes = scale * bytesToCopy(experiment, rate === undefined ? 0 : (needed ?? 0));
  if (rig.giveUsedDisk === undefined) await fill(experiment, bytes);
  const standby = rig.resolve("site-b");
  const killedAt = await rig.kill(standby);
  await untilEvent(rig, killedAt, "session", "closed");
  const copiedBytes =
    BLOCK_SIZE *
    (rig.giveUsedDisk?.(standby, Math.ceil(bytes / BLOCK_SIZE)) ??
      (await rig.replaceDisk(standby, null)));
  return impaired(withSteadyDelay(withSettledLoss(experiment, copiedBytes)), async () => {
    const openedAt = await untilEvent(rig, await rig.start(standby), "session", "open");
    await rig.until(openedAt + 1_000 * timingOf(spec).rejoin - HEAD_START_US);
    const requests = startLoad(experiment, source);
    try {
      // The bytes of a recording are taken from the link afterwards.
      if (experiment.bytes === undefined) await requests.start();
      const startedAt = await untilEvent(rig, openedAt, "resync", "started");
      return {
        dataBytes,
        copiedBytes,
        needed,
        ...(await timeCopy(experiment, startedAt, copiedBytes, scale)),
      };
    } finally {
      requests.close();
    }
  });
}

/**
 * A copy that meets only a few losses has a rate by chance. It is then timed without any, and the
 * estimate takes the effect of the loss from TCP's steady rate.
 */
function withSettledLoss(experiment: Experiment, bytes: number): Experiment {
  const { impairment } = experiment;
  const losses = ((impairment?.lossPercent ?? 0) / 100) * (bytes / SEGMENT_BYTES);
  if (impairment === null || losses >= LOSSES_TO_SETTLE) return experiment;
  return { ...experiment, impairment: { ...impairment, lossPercent: 0 } };
}

/**
 * A copy's packets follow each other so closely that all wait as long as the slowest. Jitter then
 * acts as a longer link. The hosts' window would take it for a queue, the more the shorter the link.
 */
function withSteadyDelay(experiment: Experiment): Experiment {
  const { impairment } = experiment;
  if (impairment === null) return experiment;
  const latencyMs = impairment.latencyMs + impairment.jitterMs;
  return { ...experiment, impairment: { ...impairment, latencyMs, jitterMs: 0 } };
}

type Timing = Pick<NonNullable<Measurement["resync"]>, "ms" | "lateRates">;

/** The payload that the link has carried since the start of the copy. */
interface Reading {
  readonly seconds: number;
  readonly bytes: number;
}

async function timeCopy(
  { bed }: Experiment,
  startedAt: Micros,
  copiedBytes: number,
  scale: number,
): Promise<Timing> {
  const { rig } = bed;
  const pollUs = POLL_US[bed.isRealTime ? "real" : "simulated"];
  const bytesSince = await countBytes(rig);
  const readings: Reading[] = [];
  while (rig.now() < startedAt + scale * PATIENCE_US) {
    const doneAt = await waitForEvent(rig, startedAt, "resync", "done", pollUs);
    const bytes = await bytesSince();
    if (bytes !== null)
      readings.push({ seconds: (rig.now() - startedAt) / 1e6, bytes: bytes * PAYLOAD_SHARE });
    if (doneAt !== null)
      return { ms: (doneAt - startedAt) / 1_000, ...lateRatesOf(readings, copiedBytes) };
  }
  return { ms: null };
}

/** What the link carried beyond the copy is the load's, and counts as spread evenly. */
function lateRatesOf(readings: readonly Reading[], copiedBytes: number): Omit<Timing, "ms"> {
  const last = readings.at(-1);
  if (last === undefined) return {};
  const totalBytes = Math.min(copiedBytes, last.bytes);
  const loadRate = (last.bytes - totalBytes) / last.seconds;
  const copied = readings.map(({ seconds, bytes }) => ({
    seconds,
    bytes: bytes - loadRate * seconds,
  }));
  const [first, middle, end] = LATE_PARTS.map((share) =>
    copied.find(({ bytes }) => bytes >= share * totalBytes),
  );
  if (!first || !middle || !end || first === middle || middle === end) return {};
  const rate = (from: Reading, to: Reading): number =>
    Math.round((to.bytes - from.bytes) / (to.seconds - from.seconds));
  return { lateRates: [rate(first, middle), rate(middle, end)] };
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
  withinUs = PATIENCE_US,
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
  await rig.waitFor(hasHappened, rig.now() + withinUs);
  return at;
}

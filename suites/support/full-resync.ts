/**
 * Times a full resync between two sites while the guest writes at a steady rate. The caller starts
 * a pair from `twoSiteSpec` on any bed, and tears it down. The `calm` writes are the baseline, made
 * before the resync.
 */
import { randomBytes } from "node:crypto";
import { parseSites } from "../../chaos/plan/sites.ts";
import { percentile } from "../../harness/check/shared/stats.ts";
import type { Micros } from "../../harness/record/types.ts";
import type { LinkDelay } from "../../harness/rig/bed.ts";
import type { Ending, SystemSession } from "../../harness/rig/connection.ts";
import type { ClusterSpec, PairRig } from "../../harness/rig/rig.ts";
import { isBetweenSites } from "../../harness/rig/sites.ts";
import { BLOCK_SIZE } from "../../node/core/units.ts";
import { BASE_SPEC } from "./spec.ts";

/** Each write reaches a new block. A write to a block that awaits its copy would stay local. */
const VALUE = "v".repeat(BLOCK_SIZE);
const CALM_SECONDS = 3;
const FILL_VALUE_BYTES = 30_000;
const FILL_IN_FLIGHT = 32;
/** As many as the guest's memory holds. Further data overwrites them, and lengthens its log. */
const FILL_KEYS = 1_600;
const DEADLINE: Micros = 120_000_000;

export interface ResyncSetup {
  /** Data that the guest writes beforehand, in units of 10^6 bytes. */
  readonly megabytes: number;
  /** Default 20. */
  readonly writesPerSecond?: number;
  /** Applies to the links between the sites once the data is written. */
  readonly link?: Partial<LinkDelay>;
  /** Called when the target has started on its blank disk. */
  readonly onTargetStarted?: () => Promise<void>;
}

export interface ResyncFigures {
  /** What the blank disk lacked. The guest's log makes it more than the data written. */
  readonly megabytes: number;
  readonly megabytesPerSecond: number;
  readonly calmP99Ms: number;
  readonly resyncP99Ms: number;
  /** Includes the time before the copy, in which the source marks its volume dirty. */
  readonly slowestWriteMs: number;
  /** Writes of the guest during the resync, and how many of them did not succeed. */
  readonly writes: number;
  readonly failedWrites: number;
  /** More than one if a session was lost. */
  readonly starts: number;
}

interface TimedWrite {
  readonly at: Micros;
  latencyMs: number | null;
}

export function twoSiteSpec(rttMs: number, seed: number): ClusterSpec {
  const sizes = { memoryPages: 1_024, volumeBlocks: 65_536 };
  return { ...BASE_SPEC, ...parseSites({ rtt: rttMs }), ...sizes, seed };
}

export function limitLinks(rig: PairRig, link: Partial<LinkDelay>): Promise<unknown> {
  const { topology } = rig;
  const ids = topology.links.filter((one) => isBetweenSites(one, topology)).map(({ id }) => id);
  return rig.delay(ids, { latencyMs: 0, jitterMs: 0, rateKBps: 0, ...link }, "both");
}

export async function timeFullResync(rig: PairRig, setup: ResyncSetup): Promise<ResyncFigures> {
  await until(rig, "redundancy", () => rig.isRedundant());
  const client = rig.connect("a");
  await until(rig, "a connection", () => client.isOpen());
  await fill(rig, client, setup.megabytes);
  if (setup.link !== undefined) await limitLinks(rig, setup.link);
  const { writesPerSecond: rate = 20 } = setup;
  const calm = await writeUntil(rig, client, rate, (count) => count === CALM_SECONDS * rate);

  await rig.kill("b");
  await rig.until(rig.now() + 1_000_000);
  const blocks = await rig.replaceDisk("b", null);
  const since = rig.now();
  await rig.start("b");
  await setup.onTargetStarted?.();
  const timesOf = (state: string): Micros[] =>
    rig
      .events()
      .filter((event) => event.at > since && event.what === "resync" && event["state"] === state)
      .map(({ at }) => at);
  const writes = await writeUntil(rig, client, rate, () => timesOf("done").length > 0);
  client.close();

  const [from = Number.NaN] = timesOf("started");
  const [to = Number.NaN] = timesOf("done");
  const during = writes.filter(({ at }) => at >= from && at < to);
  return {
    megabytes: (blocks * BLOCK_SIZE) / 1e6,
    megabytesPerSecond: (blocks * BLOCK_SIZE) / (to - from),
    calmP99Ms: p99Of(calm),
    resyncP99Ms: p99Of(during),
    slowestWriteMs: Math.max(...writes.map(latencyOf)),
    writes: during.length,
    failedWrites: during.filter(({ latencyMs }) => latencyMs === null).length,
    starts: timesOf("started").length,
  };
}

async function until(rig: PairRig, what: string, condition: () => boolean): Promise<void> {
  if (!(await rig.waitFor(condition, rig.now() + DEADLINE)))
    throw new Error(`timed out waiting for ${what}`);
}

async function fill(rig: PairRig, client: SystemSession, megabytes: number): Promise<void> {
  const value = randomBytes(FILL_VALUE_BYTES / 2).toString("hex");
  for (let first = 0; first * FILL_VALUE_BYTES < megabytes * 1e6; first += FILL_IN_FLIGHT) {
    const endings: Ending[] = [];
    for (let key = first; key < first + FILL_IN_FLIGHT; key += 1)
      client.invoke("write", [`fill${key % FILL_KEYS}`, value], (ending) => endings.push(ending));
    await until(rig, "the data to be written", () => endings.length === FILL_IN_FLIGHT);
    for (const ending of endings) {
      if (ending.kind !== "ok") throw new Error(`the data was not written: ${ending.error}`);
    }
  }
}

async function writeUntil(
  rig: PairRig,
  client: SystemSession,
  rate: number,
  isDone: (count: number) => boolean,
): Promise<readonly TimedWrite[]> {
  const deadline = rig.now() + DEADLINE;
  const writes: TimedWrite[] = [];
  let replies = 0;
  while (!isDone(writes.length)) {
    if (rig.now() > deadline) throw new Error("the resync did not end");
    const write: TimedWrite = { at: rig.now(), latencyMs: null };
    writes.push(write);
    client.invoke("write", ["timed", VALUE], ({ kind }) => {
      replies += 1;
      if (kind === "ok") write.latencyMs = (rig.now() - write.at) / 1_000;
    });
    await rig.until(write.at + 1_000_000 / rate);
  }
  await until(rig, "the last replies", () => replies === writes.length);
  return writes;
}

/** A write that did not succeed counts as endless. */
function latencyOf({ latencyMs }: TimedWrite): number {
  return latencyMs ?? Number.POSITIVE_INFINITY;
}

function p99Of(writes: readonly TimedWrite[]): number {
  return percentile(writes.map(latencyOf), 0.99) ?? Number.NaN;
}

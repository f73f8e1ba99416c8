/**
 * `World` is the context that all simulated components share: the seed, the virtual clock and the
 * event log. This file also defines a simulated node (`SimProcess`), and wraps protocol frames as
 * parcels, the form in which simulated links carry them.
 */

import { EXIT } from "../../../node/wire/control.ts";
import type { Parsed } from "../../../node/wire/parsed.ts";
import type { Micros } from "../../record/types.ts";
import { createClock, type SimClock } from "./clock.ts";
import { type Draws, forkDraws } from "./draws.ts";
import type { Parcel } from "./lane.ts";
import { createRunLog, type RunLog } from "./run-log.ts";

export interface World {
  readonly seed: number;
  readonly clock: SimClock;
  readonly log: RunLog;
  readonly cluster: string;
  readonly vm: string;
  /** Whether frames are serialized and parsed. Otherwise they are passed as objects. */
  readonly isEncoded: boolean;
  /** See `WorldOptions`. */
  readonly processingMs?: number | undefined;
  /** If `act` throws, the process exits with the status of an invariant violation. */
  guarded(process: string, act: () => void): void;
  /** What `guarded` does with an error. A node's step calls it directly, to save a closure. */
  threw(process: string, error: unknown): void;
}

export interface WorldOptions {
  readonly seed: number;
  /**
   * Passes frames through the wire codecs. This is slower and must not change the record. Default:
   * in one random run of eight.
   */
  readonly isEncoded?: boolean | undefined;
  /**
   * Each operation of a client takes this time, in place of the random delays of network cards,
   * guests and block reads. Latency then follows from stated inputs alone.
   */
  readonly processingMs?: number | undefined;
}

const ENCODED_PER_MILLE = 125;

/** `exit` ends a process that has thrown. */
export function createWorld(
  { seed, isEncoded, processingMs }: WorldOptions,
  exit: (process: string, status: number) => void,
): World {
  const clock = createClock(forkDraws(seed, "ties"));
  const log = createRunLog(clock);
  const threw: World["threw"] = (process, error) => {
    const why = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    log.report("harness", "threw", { process, why, stack: stackOf(error) });
    exit(process, EXIT.invariant);
  };
  return {
    seed,
    clock,
    log,
    cluster: `c-${forkDraws(seed, "cluster").id()}`,
    vm: "vm1",
    isEncoded: isEncoded ?? forkDraws(seed, "codecs").chance(ENCODED_PER_MILLE),
    processingMs,
    threw,
    guarded(process, act) {
      try {
        act();
      } catch (error: unknown) {
        threw(process, error);
      }
    },
  };
}

/** Stack frames without absolute paths, so that records match across machines. */
function stackOf(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return [];
  const frames = (error.stack ?? "").split("\n").slice(1, 8);
  return frames.map((frame) => frame.replace(/^.*?((?:node|harness)\/[a-z].*?)\)?$/, "$1").trim());
}

/** A node of the simulation. */
export interface SimProcess {
  readonly name: string;
  readonly source: string;
  isAlive(): boolean;
  start(): void;
  kill(): void;
  /** Stops accepting work. `isQuiet` becomes true when the work in progress is done. */
  quiesce?(): void;
  /** Absent if there is nothing to drain for an audit. */
  isQuiet?(): boolean;
  /** Undoes `quiesce`. */
  release?(): void;
  /** SIGSTOP and SIGCONT, for a process that can hang. */
  pause?(): void;
  resume?(): void;
  isPaused?(): boolean;
}

/** Logs that a restarted process accepts connections. */
export function reportStart({ log }: World, process: string, deaths: number): void {
  log.report("harness", "started", { process, life: deaths + 1 });
}

export function drawsOf(world: World, purpose: string): Draws {
  return forkDraws(world.seed, purpose);
}

/** Wraps a frame for a link: serialized as between real processes if `isEncoded`, else as is. */
export function parcelOf<Frame extends object>(
  world: World,
  frame: Frame,
  codec: {
    readonly encode: (frame: Frame) => Uint8Array;
    readonly parse: (bytes: Uint8Array) => Parsed<Frame>;
  },
): Parcel<Frame> {
  return world.isEncoded
    ? parcelOfBytes(codec.encode(frame), codec.parse)
    : { open: () => frame, size: () => codec.encode(frame).length };
}

function parcelOfBytes<Frame>(
  bytes: Uint8Array,
  parse: (bytes: Uint8Array) => Parsed<Frame>,
): Parcel<Frame> {
  return {
    open() {
      const parsed = parse(bytes);
      return parsed.ok ? parsed.value : null;
    },
    size: () => bytes.length,
  };
}

/** As `parcelOf`, for a codec that cuts data above the limit of one frame into several. */
export function parcelsOf<Frame>(
  world: World,
  frame: Frame,
  encode: (frame: Frame) => readonly Uint8Array[],
  parse: (bytes: Uint8Array) => Parsed<Frame>,
): readonly Parcel<Frame>[] {
  if (world.isEncoded) return encode(frame).map((bytes) => parcelOfBytes(bytes, parse));
  const size = (): number => encode(frame).reduce((sum, { length }) => sum + length, 0);
  return [{ open: () => frame, size }];
}

export const millis = (ms: number): Micros => Math.round(ms * 1_000);

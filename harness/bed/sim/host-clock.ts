/**
 * Gives each simulated host imperfect clocks: a monotonic clock with a random offset and drift, and
 * a wall clock that is wrong by seconds. Clock faults apply on top. The run clock is the true
 * simulated time.
 */
import type { ClockError, ClockFault } from "../../../node/core/faults/hardware.ts";
import { SkewedClock } from "../../../node/core/faults/skewed-clock.ts";
import type { ToSwitch } from "../../../node/core/switch/frames.ts";
import type { Timing } from "../../../node/core/timing.ts";
import type { Instant } from "../../../node/core/units.ts";
import type { Micros } from "../../record/types.ts";
import type { Draws } from "./draws.ts";

/** A host's own clocks. Their zero and their rate differ from the run clock's. */
export interface HostClock {
  /** Unit: milliseconds on this clock. */
  read(at: Micros): Instant;
  /** Run time at which this clock reads `instant`. Unit: microseconds, not whole. */
  when(instant: Instant): number;
  /** The time of day as this host has it. Unit: milliseconds since 1970, whole. */
  wall(at: Micros): number;
}

export interface FaultyHostClock extends HostClock {
  /** A rate other than 1 replaces the clock's own random rate. */
  setFault(fault: ClockFault, at: Micros): void;
  lastError(): ClockError;
}

/** The true wall-clock time at which every run begins: 2026-01-01. */
const BEGIN_MS = 1_767_225_600_000;
/** The largest wall-clock error. Each clock gets a new error every `SET_EVERY_US`. */
const WRONG_MAX_MS = 4_000;
const SET_EVERY_US = 3_000_000;
const SETTINGS = 16;

/**
 * Clock rates are off by at most `rateBound`. Half of the clocks run at that bound, where the
 * timeouts have the least margin.
 * @param drawsOf a random stream for each clock
 */
export function drawHostClock(
  drawsOf: (clock: "clock" | "wall") => Draws,
  { rateBound }: Pick<Timing, "rateBound">,
): FaultyHostClock {
  const draws = drawsOf("clock");
  const steps = 1_000;
  const extreme = draws.chance(500)
    ? draws.below(2) * 2 * steps - steps
    : draws.between(-steps, steps);
  const rate = 1 + (rateBound * extreme) / steps;
  const offset = draws.below(1_000_000);
  const walls = drawsOf("wall");
  const wrong = Array.from({ length: SETTINGS }, () => walls.between(-WRONG_MAX_MS, WRONG_MAX_MS));
  const skew = new SkewedClock();
  const healthy = (at: Micros): number => offset + (at / 1_000) * rate;
  /** Follows the fault without the random rate, so that its error is the fault's alone. */
  const injected = new SkewedClock();
  return {
    read: (at) => skew.monotonic(healthy(at)),
    when: (instant) => ((skew.trueTimeOf(instant) - offset) / rate) * 1_000,
    wall(at) {
      const setting = wrong[Math.floor(at / SET_EVERY_US) % SETTINGS] ?? 0;
      const wallMs = BEGIN_MS + setting + Math.floor((at / 1_000) * rate);
      injected.wall(at / 1_000, wallMs);
      return skew.wall(healthy(at), wallMs);
    },
    setFault(fault, at) {
      injected.set(fault, at / 1_000);
      skew.set({ ...fault, rate: fault.rate === 1 ? 1 : fault.rate / rate }, healthy(at));
    },
    lastError: () => injected.lastError,
  };
}

/** Converts a frame's `intakeAtUs` from the host's clock to the run clock, for the checks. */
export function onRunClock(clock: HostClock, frame: ToSwitch): ToSwitch {
  if (frame.kind !== "data") return frame;
  const { kind, vm, vmBoot, gen, session, position, what, bytes } = frame;
  const intakeAtUs = Math.round(clock.when(frame.intakeAtUs / 1_000));
  return { kind, vm, vmBoot, gen, session, position, what, bytes, intakeAtUs };
}

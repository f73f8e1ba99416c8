/** Chooses how often the probes send, and how long they wait for a reply. */
import type { Micros } from "../../record/types.ts";
import { type Clock, type Endpoint, TIMEOUT_MS } from "../../rig/connection.ts";
import type { WorkloadSpec } from "../../rig/rig.ts";
import { sharedProbePeriodMs } from "../places.ts";
import { chooseRate, openWritesFor, rateFor, warmUp } from "./capacity.ts";
import { PROBE_PERIOD_US } from "./probe.ts";

export interface ProbePace {
  readonly periodUs: number;
  readonly timeoutMs: number | undefined;
  /** The most writes that one probe may have open. */
  readonly openMax?: number;
}

interface Setting {
  readonly spec: Omit<WorkloadSpec, "sites">;
  /** One for each probe. */
  readonly places: readonly { readonly vm?: string | undefined; readonly target: Endpoint }[];
  /** When the system got its first request. */
  readonly beganAt: Micros;
  readonly deadline: Micros;
  readonly isClosed: () => boolean;
  /** Writes go one at a time. No reading would settle several that time out together. */
  readonly takesTurns?: boolean;
}

/** A write that waits for its turn has this multiple of its usual time before the next is due. */
const TURN_FACTOR = 2;

/** @param turnMs how long a write takes, if writes must go one at a time */
export function oneAtATime(
  pace: ProbePace,
  turnMs: number | undefined,
  probes: number,
): ProbePace & { readonly crowdMax?: number } {
  if (turnMs === undefined) return pace;
  const periodUs = Math.max(pace.periodUs, Math.ceil(1_000 * turnMs * TURN_FACTOR * probes));
  return { ...pace, periodUs, openMax: 1, crowdMax: 1 };
}

/**
 * With `choosesRate`, the probes share a rate that the system sustains. A takeover makes an emulator
 * cold again, so with `timeoutBeyondWarmUpMs` they wait for at least as long as it took to get warm.
 */
export async function choosePace(clock: Clock, setting: Setting): Promise<ProbePace> {
  const { spec, places, beganAt, deadline, isClosed } = setting;
  const { timeoutMs, choosesRate = false, warmsEmulator = false, timeoutBeyondWarmUpMs } = spec;
  const vms = new Set(places.map(({ vm }) => vm)).size;
  const periodMs = spec.probePeriodMs ?? sharedProbePeriodMs(PROBE_PERIOD_US / 1_000, vms);
  const planned = { periodUs: periodMs * 1_000, timeoutMs };
  const [place] = places;
  if (!(choosesRate || warmsEmulator) || place === undefined || isClosed()) return planned;
  // No request takes longer than the first ones did in a cold emulator.
  const soFarMs = (clock.now() - beganAt) / 1_000;
  const patienceMs =
    timeoutBeyondWarmUpMs === undefined ? timeoutMs : Math.max(timeoutMs ?? TIMEOUT_MS, soFarMs);
  const session = place.target.dial({ timeoutMs: patienceMs });
  const rateMax = (places.length * 1_000) / periodMs;
  const clients = setting.takesTurns === true && { clientsMax: 1 };
  const search = { session, rateMax, deadline, isClosed, ...clients };
  const alone = warmsEmulator ? await warmUp(clock, search) : null;
  const rate =
    alone === null ? await chooseRate(clock, search) : Math.min(rateMax, rateFor(alone, true));
  session.close();
  const shareOfRate = Math.max(Math.min(1, rate), Math.floor(rate / places.length));
  const periodUs = choosesRate && rate !== rateMax ? 1_000_000 / shareOfRate : planned.periodUs;
  const warmUpMs = (clock.now() - beganAt) / 1_000;
  const neededMs = Math.max(timeoutMs ?? 0, warmUpMs + (timeoutBeyondWarmUpMs ?? 0));
  return {
    periodUs,
    timeoutMs:
      timeoutBeyondWarmUpMs === undefined ? timeoutMs : 1_000 * Math.ceil(neededMs / 1_000),
    ...(alone !== null && {
      openMax: openWritesFor(choosesRate ? rate / places.length : 1_000 / periodMs, alone),
    }),
  };
}

import { invariant } from "./invariant.ts";
import type { Milliseconds } from "./units.ts";

/**
 * The pair's timeouts (docs/internals/protocol/timeouts.md), on each host's own monotonic clock.
 */
export interface Timing {
  /** Heartbeat interval on every path. */
  readonly beat: Milliseconds;
  /** How long the active host may accept input, from sending a heartbeat that was acknowledged. */
  readonly lease: Milliseconds;
  /** Bound of each clock's rate error; 0.01 is one percent. */
  readonly rateBound: number;
  /** How long a host that acknowledged a heartbeat neither boots the VM nor accepts input. */
  readonly claimWait: Milliseconds;
  /** Silence on every path after which the peer is suspected. */
  readonly silence: Milliseconds;
  readonly tick: Milliseconds;
  /** A longer gap between ticks does not count as silence. */
  readonly lateTick: Milliseconds;
  /** The session closes if a protocol step gets no reply for this long. */
  readonly stepTimeout: Milliseconds;
  readonly quorumBeat: Milliseconds;
  /** A quorum service that is silent for this long is declared lost. */
  readonly quorumLost: Milliseconds;
  readonly claimRetry: Milliseconds;
  readonly diskStall: Milliseconds;
  readonly redial: Milliseconds;
  readonly rejoin: Milliseconds;
  readonly quorumBack: Milliseconds;
  /**
   * How long an intent bit stays set after its last write, so that a warm extent costs only one
   * flush.
   */
  readonly intentWarm: Milliseconds;
}

/**
 * The p99 round trips that a preset is designed for: between the hosts, and to the quorum service.
 */
export interface Distance {
  readonly peer: Milliseconds;
  readonly quorum: Milliseconds;
}

/** Timeouts set by the user. A missing one is derived from the other, or from the distance. */
export interface ChosenTimeouts {
  readonly silence?: Milliseconds | undefined;
  readonly lease?: Milliseconds | undefined;
}

const RATE_BOUND = 0.01;
const LATE_TICK = 50;
/** By default a peer is suspected this long after its lease has ended on any legal clock. */
const SUSPICION_MARGIN = 16;
/** A stalled disk or a lost quorum service is declared at least this long after a silent peer. */
const AFTER_SILENCE = 400;

const heartbeatFor = (roundTrip: Milliseconds): Milliseconds => Math.max(25, roundTrip / 2);
const claimWaitFor = (lease: Milliseconds): Milliseconds =>
  Math.ceil((lease * (1 + RATE_BOUND)) / (1 - RATE_BOUND));

/** A lease must outlast three heartbeats, a round trip and two late ticks. */
export function shortestLease(roundTrip: Milliseconds): Milliseconds {
  return Math.ceil(3 * heartbeatFor(roundTrip) + roundTrip + 2 * LATE_TICK);
}

/** A peer may be suspected only after its lease has ended, and never for a few late ticks. */
export function shortestSilence(lease: Milliseconds): Milliseconds {
  return Math.max(claimWaitFor(lease), 4 * LATE_TICK);
}

function leaseFor(roundTrip: Milliseconds, silence: Milliseconds | undefined): Milliseconds {
  const wanted =
    silence === undefined
      ? 180 + 2 * roundTrip
      : Math.floor(((silence - SUSPICION_MARGIN) * (1 - RATE_BOUND)) / (1 + RATE_BOUND));
  return Math.max(wanted, shortestLease(roundTrip));
}

/** Derives all timeouts for a distance; 0 is one machine or a LAN. */
export function timingFor(distance: Distance, chosen: ChosenTimeouts = {}): Timing {
  const r = distance.peer;
  const q = distance.quorum;
  const lease = chosen.lease ?? leaseFor(r, chosen.silence);
  const claimWait = claimWaitFor(lease);
  const silence = chosen.silence ?? Math.max(claimWait + SUSPICION_MARGIN, shortestSilence(lease));
  const diskStall = Math.max(1_000, silence + AFTER_SILENCE);
  return checkTiming(
    {
      beat: heartbeatFor(r),
      lease,
      rateBound: RATE_BOUND,
      claimWait,
      silence,
      tick: 10,
      lateTick: LATE_TICK,
      stepTimeout: 1_000 + diskStall + Math.max(10 * r, 4 * q),
      quorumBeat: Math.max(100, q / 2),
      quorumLost: Math.max(1_000 + 4 * q, silence + AFTER_SILENCE),
      claimRetry: Math.max(100, 2 * q),
      diskStall,
      redial: Math.max(20, 2 * r + 10),
      rejoin: 1_000,
      quorumBack: 10_000,
      intentWarm: 1_000,
    },
    distance,
  );
}

/** @throws InvariantViolation naming the relation that does not hold */
export function checkTiming(t: Timing, distance: Distance): Timing {
  const r = distance.peer;
  invariant(4 * t.beat <= t.lease, "four beats fit into a lease");
  invariant(
    t.lease >= 3 * t.beat + r + 2 * t.lateTick,
    "a lease outlives three beats, a round trip and two late ticks",
  );
  invariant(
    t.claimWait >= (t.lease * (1 + t.rateBound)) / (1 - t.rateBound),
    "a promise outlives the lease it gave on any two legal clocks",
  );
  invariant(t.silence >= t.claimWait, "a suspected peer's lease has ended");
  invariant(2 * t.tick <= t.beat, "a beat is seen within its period");
  invariant(4 * t.lateTick <= t.silence, "late ticks do not make up a silence");
  invariant(t.silence < t.quorumLost, "the peer is judged before the service is");
  invariant(t.diskStall > t.silence, "a stalled disk is judged after a silent peer");
  invariant(
    t.stepTimeout > 4 * r + t.diskStall,
    "a step outlives four round trips and a stalled disk",
  );
  return t;
}

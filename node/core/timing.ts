/**
 * The pair's timeouts. `timingFor` derives them all from the round trips between the machines, and
 * `checkTiming` asserts the relations that the protocol's safety depends on.
 */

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
  /** Interval of the driver's `tick` events, at which a host checks its timeouts. */
  readonly tick: Milliseconds;
  /** A longer gap between ticks does not count as silence. */
  readonly lateTick: Milliseconds;
  /** The session closes if a protocol step gets no reply for this long. */
  readonly stepTimeout: Milliseconds;
  /** Heartbeat interval to each quorum service. */
  readonly quorumBeat: Milliseconds;
  /** A quorum service that is silent for this long is declared lost. */
  readonly quorumLost: Milliseconds;
  /** Interval at which an unanswered claim to continue standalone is repeated. */
  readonly claimRetry: Milliseconds;
  /** A disk that completes nothing for this long is taken out of service. */
  readonly diskStall: Milliseconds;
  /** Interval between attempts to reconnect a path. */
  readonly redial: Milliseconds;
  /** How long a session must have been open before a resync starts, except after a restart. */
  readonly rejoin: Milliseconds;
  /** How long the preferred quorum service must be reachable before the pair returns to it. */
  readonly quorumBack: Milliseconds;
  /**
   * How long an extent's bit in the write-intent log stays set after its last write. Further writes
   * to that extent need no extra flush.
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

/** Far more than the drift of a real clock, even while NTP slews it. */
const RATE_BOUND = 0.01;
/** Five ticks. A longer gap means that this host was not running. */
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
  const peerRoundTrip = distance.peer;
  const quorumRoundTrip = distance.quorum;
  const lease = chosen.lease ?? leaseFor(peerRoundTrip, chosen.silence);
  const claimWait = claimWaitFor(lease);
  const silence = chosen.silence ?? Math.max(claimWait + SUSPICION_MARGIN, shortestSilence(lease));
  const diskStall = Math.max(1_000, silence + AFTER_SILENCE);
  return checkTiming(
    {
      beat: heartbeatFor(peerRoundTrip),
      lease,
      rateBound: RATE_BOUND,
      claimWait,
      silence,
      tick: 10,
      lateTick: LATE_TICK,
      stepTimeout: 1_000 + diskStall + Math.max(10 * peerRoundTrip, 4 * quorumRoundTrip),
      quorumBeat: Math.max(100, quorumRoundTrip / 2),
      quorumLost: Math.max(1_000 + 4 * quorumRoundTrip, silence + AFTER_SILENCE),
      claimRetry: Math.max(100, 2 * quorumRoundTrip),
      diskStall,
      redial: Math.max(20, 2 * peerRoundTrip + 10),
      rejoin: 1_000,
      quorumBack: 10_000,
      intentWarm: 1_000,
    },
    distance,
  );
}

/** @throws InvariantViolation naming the relation that does not hold */
export function checkTiming(timing: Timing, distance: Distance): Timing {
  const peerRoundTrip = distance.peer;
  invariant(4 * timing.beat <= timing.lease, "four beats fit into a lease");
  invariant(
    timing.lease >= 3 * timing.beat + peerRoundTrip + 2 * timing.lateTick,
    "a lease outlives three beats, a round trip and two late ticks",
  );
  invariant(
    timing.claimWait >= (timing.lease * (1 + timing.rateBound)) / (1 - timing.rateBound),
    "a promise outlives the lease it gave on any two legal clocks",
  );
  invariant(timing.silence >= timing.claimWait, "a suspected peer's lease has ended");
  invariant(2 * timing.tick <= timing.beat, "a beat is seen within its period");
  invariant(4 * timing.lateTick <= timing.silence, "late ticks do not make up a silence");
  invariant(timing.silence < timing.quorumLost, "the peer is judged before the service is");
  invariant(timing.diskStall > timing.silence, "a stalled disk is judged after a silent peer");
  invariant(
    timing.stepTimeout > 4 * peerRoundTrip + timing.diskStall,
    "a step outlives four round trips and a stalled disk",
  );
  return timing;
}

/**
 * Generates the faults of a random plan. A family is a kind of fault, such as `kill` or `links`,
 * and an episode is a few steps that belong together. plan.ts picks a family and calls its entry in
 * `EPISODES`, with a random stream of that episode's own. Chances are per mille.
 *
 * The A-links (`alink0`, `alink1`) carry replication, `mgmt` is a third path for heartbeats, and
 * `lan` leads to the clients. A claim is a host's request to a quorum service to go standalone.
 */

import type { Family } from "../../../rig/profiles.ts";
import type { PlanDraws } from "../../../workload/random/plan-draws.ts";
import { damageWhileStopped, lossyLink, whileSlow } from "./degraded-steps.ts";
import type { DrawnStep, Episode } from "./episode.ts";
import { aimed } from "./race-steps.ts";

type Channels = readonly string[];

const HOSTS = ["active", "standby", "random", "a", "b"] as const;
const CHANNELS: readonly [Channels, ...Channels[]] = [
  ["alink0"],
  ["alink1"],
  ["alink"],
  ["mgmt"],
  ["alink", "mgmt"],
];
/** Maximum offset of a fault into a write, in microseconds. */
const INTO_WRITE_MAX = 3_000;

const one = (step: DrawnStep): Episode => ({ steps: [{ afterMs: 0, step }] });

const intoWrite = (draws: PlanDraws): number | null =>
  draws.chance(300) ? draws.between(0, INTO_WRITE_MAX) : null;

/**
 * Duration of a fault in milliseconds. Short ones heal during the pair's reaction, long ones after
 * it.
 */
function span(draws: PlanDraws, longest: number): number {
  return draws.chance(500) ? draws.between(10, 400) : draws.between(400, longest);
}

function linkStep(draws: PlanDraws, longest: number): DrawnStep {
  const kind = draws.pick(["refuse-link", "blackhole-link", "jam-link", "delay-link"]);
  const where = draws.between(0, 99);
  const channels =
    where < 50 ? draws.pick(CHANNELS) : where < 70 ? ["quorum"] : where < 75 ? ["lan"] : undefined;
  const fault = {
    fault: kind,
    on: channels === undefined && draws.chance(200) ? "all" : draws.pick(HOSTS),
    ...(channels === undefined ? {} : { channels }),
    forMs: span(draws, longest),
    intoWriteUs: intoWrite(draws),
  };
  const way = draws.pick(["both", "both", "out", "in"]);
  if (kind === "refuse-link") return fault;
  if (kind !== "delay-link") return { ...fault, way };
  const latencyMs = draws.chance(700) ? draws.between(1, 30) : draws.between(30, 400);
  const jitterMs = draws.between(0, latencyMs);
  const rateKBps = draws.chance(300) ? draws.between(50, 5_000) : 0;
  return { ...fault, way, latencyMs, jitterMs, rateKBps };
}

/** Per mille of frame-delaying faults that delay all frames equally. */
const FAR_APART = 150;

/**
 * Delays the links between the hosts so that a heartbeat is acknowledged just before its lease
 * expires, and keeps this up for longer than the pair tolerates.
 */
const farApart = (draws: PlanDraws): DrawnStep => ({
  fault: "delay-link",
  on: "a",
  channels: ["alink", "mgmt"],
  way: "both",
  latencyMs: draws.between(78, 88),
  forMs: draws.between(1_500, 4_000),
});

/**
 * Jams one of the two A-links: it holds its frames and delivers them later, after the hosts'
 * session has moved to the other link.
 */
const lateFrames = (draws: PlanDraws): DrawnStep => ({
  fault: "jam-link",
  on: "a",
  channels: [draws.pick(["alink0", "alink1"])],
  way: draws.pick(["both", "both", "out", "in"]),
  forMs: draws.between(150, 900),
});

const lateStep = (draws: PlanDraws): DrawnStep =>
  draws.chance(FAR_APART) ? farApart(draws) : lateFrames(draws);

/** Breaks and heals the same links repeatedly, faster than the pair can settle. */
function flap(draws: PlanDraws): Episode {
  const times = draws.between(3, 8);
  const step = linkStep(draws, 400);
  return {
    steps: Array.from({ length: times }, () => ({
      afterMs: draws.between(20, 250),
      step: { ...step, forMs: draws.between(5, 150) },
    })),
  };
}

/** Delays or drops traffic to and from the quorum services. */
function slowQuorum(draws: PlanDraws): DrawnStep {
  const latencyMs = draws.between(50, 800);
  const kind = draws.pick(["delay-link", "delay-link", "jam-link", "blackhole-link"]);
  return {
    ...(kind === "delay-link" ? { latencyMs, jitterMs: draws.between(0, latencyMs) } : {}),
    fault: kind,
    on: draws.pick([...HOSTS, "all"]),
    channels: ["quorum"],
    way: "both",
    forMs: span(draws, 4_000),
  };
}

/** Cuts the links between the hosts. */
function apart(draws: PlanDraws, forMs: number): DrawnStep {
  const fault = draws.pick(["jam-link", "refuse-link", "blackhole-link"]);
  return { fault, on: "a", channels: ["alink", "mgmt"], forMs };
}

/** Per mille of `doubt` faults that use `lateFramesDuringClaim`. */
const LATE_FRAMES = 250;

/**
 * The hosts lose contact while no quorum service replies in time. When they reconnect, a claim or
 * its reply is still in flight.
 */
function doubt(draws: PlanDraws): Episode {
  if (draws.chance(LATE_FRAMES)) return lateFramesDuringClaim(draws);
  const forMs = span(draws, 2_500);
  const separation = draws.chance(700)
    ? apart(draws, forMs)
    : { fault: "restart-host", on: draws.pick(HOSTS), forMs: draws.between(10, 400) };
  return {
    steps: [
      { afterMs: 0, step: slowQuorum(draws) },
      { afterMs: draws.between(0, 150), step: separation },
    ],
  };
}

/**
 * The hosts lose contact briefly with no quorum service reachable, so neither becomes standalone
 * and no connection closes. Frames of the old session then arrive over the slower A-link after the
 * next session has opened.
 */
function lateFramesDuringClaim(draws: PlanDraws): Episode {
  const [late, other] = draws.pick([
    ["alink0", "alink1"],
    ["alink1", "alink0"],
  ]);
  const jam = { fault: "jam-link", way: "both" };
  // A gap shorter than the failure timeout goes unnoticed. A connection that is still silent that
  // long after the hosts reconnect is closed.
  const gapMs = draws.between(210, 320);
  const forMs = gapMs + draws.between(0, 160);
  return {
    steps: [
      { afterMs: 0, step: { ...jam, on: "all", channels: ["quorum"], forMs: 2_000 } },
      { afterMs: 0, step: { ...jam, on: "a", channels: [other, "mgmt"], forMs: gapMs } },
      // Slightly later, or this connection would time out on its own.
      { afterMs: 30, step: { ...jam, on: "a", channels: [late], forMs } },
    ],
  };
}

/**
 * The host with the silently faulty disk restarts before any claim is granted, and may be ahead of
 * its peer.
 */
function silentFaultDuringClaim(draws: PlanDraws): Episode {
  const separation = { fault: "jam-link", on: "a", channels: ["alink", "mgmt"], way: "both" };
  return {
    steps: [
      { afterMs: 0, step: slowQuorum(draws) },
      { afterMs: draws.between(0, 100), step: { ...separation, forMs: draws.between(50, 500) } },
      {
        afterMs: draws.between(0, 50),
        step: { ...silentDiskFault(draws), forMs: draws.between(10, 200) },
      },
    ],
  };
}

/**
 * A host rejoins over a slow link, and the hosts lose contact again before the resync completes.
 * The gap can outlast the tracking of the writes that were in flight.
 */
function interruptedResync(draws: PlanDraws): Episode {
  const forMs = draws.between(50, 3_000);
  const separation = draws.chance(700)
    ? apart(draws, forMs)
    : { fault: "restart-host", on: draws.pick(["active", "standby"]), forMs };
  const when = { after: "resync", atPercent: draws.between(0, 90), plusMs: draws.between(0, 20) };
  const crash = { fault: "restart-host", on: "standby", forMs: draws.between(200, 1_500) };
  const distance = {
    fault: "delay-link",
    on: "a",
    channels: ["alink"],
    way: "both",
    forMs: 6_000,
    latencyMs: draws.between(2, 30),
  };
  return {
    steps: [
      { afterMs: 0, step: distance },
      { afterMs: 0, step: crash },
      { afterMs: 0, step: separation, when },
    ],
  };
}

/**
 * Per mille of disk replacements that restore a generation which the pair left while that disk's
 * host stayed up.
 */
const STALE_GENERATION = 250;
/** The snapshot is taken just before the preceding step; see `imageOf` in plan.ts. */
export const IMAGE_BEFORE = "before";

/**
 * The pair re-forms while one host stays up, so only the generation shows that this host's snapshot
 * is stale. Its peer has no time to become standalone.
 */
function staleGeneration(draws: PlanDraws): Episode {
  const on = draws.pick(["a", "b"]);
  const crash = { fault: "restart-host", on, forMs: draws.between(200, 800) };
  const old = { fault: "old-disk", on: on === "a" ? "b" : "a", image: IMAGE_BEFORE };
  const when = { after: "duplex", plusMs: draws.between(0, 300) };
  return {
    steps: [
      { afterMs: 0, step: crash },
      { afterMs: 0, step: { ...old, forMs: draws.between(5, 250) }, when },
    ],
  };
}

export const EPISODES: Readonly<Record<Family, (draws: PlanDraws) => Episode>> = {
  kill: (draws) =>
    one({
      fault: "restart-host",
      on: draws.pick(HOSTS),
      forMs: span(draws, 3_000),
      intoWriteUs: intoWrite(draws),
    }),
  pause: (draws) =>
    one({
      fault: "pause-host",
      on: draws.pick(HOSTS),
      forMs: span(draws, 1_500),
      intoWriteUs: intoWrite(draws),
    }),
  links: (draws) => one(draws.chance(200) ? lateStep(draws) : linkStep(draws, 4_000)),
  flap,
  sites: (draws) =>
    one(
      draws.chance(500)
        ? {
            fault: draws.pick(["refuse-link", "blackhole-link", "jam-link"]),
            on: "between-sites",
            forMs: span(draws, 4_000),
          }
        : {
            fault: "isolate-host",
            on: draws.pick(HOSTS),
            cut: draws.pick(["refuse", "blackhole", "jam"]),
            forMs: span(draws, 4_000),
          },
    ),
  quorum: (draws) =>
    one({
      fault: "kill-quorum",
      on: draws.pick(["quorum", "quorum", "q1", "q2"]),
      forMs: span(draws, 4_000),
    }),
  power: (draws) =>
    one({
      fault: "cut-power",
      first: draws.pick(["active", "standby", "random"]),
      forMs: draws.between(20, 600),
      secondAfterMs: draws.chance(200) ? 0 : draws.between(1, 1_500),
      intoWriteUs: intoWrite(draws),
    }),
  operator: (draws) =>
    draws.chance(DRAINED)
      ? maintenance(draws)
      : one({ operator: "switch-over", on: draws.pick(HOSTS) }),
  "slow-operator": (draws) => {
    const move = { operator: draws.pick(["switch-over", "migrate"]), on: "active" };
    return whileSlow(draws.chance(DRAINED) ? maintenance(draws) : one(move), draws);
  },
  lossy: (draws) => one(lossyLink(draws)),
  damage: damageWhileStopped,
  "disk-faults": (draws) => one(brokenDisk(draws)),
  "disk-lies": (draws) =>
    draws.chance(700) ? one(silentDiskFault(draws)) : silentFaultDuringClaim(draws),
  doubt,
  "half-copied": interruptedResync,
  aimed,
  disks: (draws) =>
    draws.chance(STALE_GENERATION)
      ? staleGeneration(draws)
      : one({
          fault: draws.pick(["blank-disk", "old-disk"]),
          on: draws.pick(["active", "standby", "random"]),
          forMs: span(draws, 1_500),
        }),
};

function brokenDisk(draws: PlanDraws): DrawnStep {
  const on = draws.pick(HOSTS);
  const how = draws.pick(["offline", "read-error", "write-error", "full", "stall", "slow"]);
  const slowMs = draws.between(1, 300);
  const timing = { forMs: span(draws, 3_000), intoWriteUs: intoWrite(draws) };
  return { fault: "break-disk", on, how, ...(how === "slow" && { slowMs }), ...timing };
}

/** Per mille of operator steps that drain a host for maintenance. */
const DRAINED = 300;

/** Drains a host and returns it. Any fault in between hits a deliberately standalone host. */
function maintenance(draws: PlanDraws): Episode {
  // Target by name: a role would refer to the other host by the time of the undrain.
  const on = draws.pick(["a", "b"]);
  return {
    steps: [
      { afterMs: 0, step: { operator: "drain", on } },
      { afterMs: draws.between(20, 1_500), step: { operator: "undrain", on } },
      // Retry: the command is refused while the host is starting.
      { afterMs: 100, step: { operator: "undrain", on } },
    ],
  };
}

/**
 * All quorum services become unreachable for the rest of the run. Before the pair reacts, the hosts
 * lose contact for a while with every connection still open. A host that then waits for a service's
 * reply would wait forever.
 */
export function loseQuorum(draws: PlanDraws): Episode {
  const silence = { fault: draws.pick(["blackhole-link", "jam-link"]), on: "all", way: "both" };
  const forMs = draws.between(250, 3_000);
  const separation = draws.chance(500)
    ? { fault: "pause-host", on: draws.pick(["active", "standby"]), forMs }
    : { fault: "jam-link", on: "a", channels: ["alink", "mgmt"], way: "both", forMs };
  return {
    steps: [
      { afterMs: 0, step: { ...silence, channels: ["quorum"] } },
      { afterMs: draws.between(0, 600), step: separation },
    ],
  };
}

/** A silent disk fault. After the heal, the host restarts with the disk's actual contents. */
function silentDiskFault(draws: PlanDraws): DrawnStep {
  const fault = draws.pick(["rot-disk", "lose-flushes", "misdirect-write"]);
  const common = {
    fault,
    on: draws.pick(["active", "standby", "random"]),
    forMs: span(draws, 1_500),
  };
  const blocks = draws.chance(700) ? draws.between(1, 4) : draws.between(5, 64);
  const place = draws.between(0, 999);
  if (fault === "rot-disk") return { ...common, blocks, place };
  return fault === "misdirect-write" ? { ...common, place } : common;
}

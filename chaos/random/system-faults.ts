/** The random faults for a system that Faultline only sees from outside, such as etcd. */

import type { Family } from "../../harness/rig/profiles.ts";
import type { Topology } from "../../harness/rig/rig.ts";
import type { PlanDraws } from "../../harness/workload/plan-draws.ts";
import { SHAPES } from "../faults/partition.ts";

export interface RandomFault {
  readonly fault: string;
  readonly forMs: number;
  readonly when?: { readonly after: string; readonly plusMs: number; readonly withinMs?: number };
  readonly [field: string]: unknown;
}

export interface FaultChoices {
  readonly draws: PlanDraws;
  readonly topology: Topology;
  /** A fault that lasts this long is noticed, and another node takes over. */
  readonly failoverMs: number;
  /** False if no node is the primary. */
  readonly hasPrimary: boolean;
}

export type DrawFault = (choices: FaultChoices) => RandomFault;

const CUTS = ["blackhole", "blackhole", "jam", "refuse"] as const;
const ONE_WAY = ["out", "in"] as const;
const DISK_ERRORS = ["offline", "write-error", "full"] as const;
/** The most that `delay-link` and `break-disk` accept. */
const DELAY_MAX_MS = 10_000;

/** A share of the failover time, between two percentages. */
export function shareOf({ draws, failoverMs }: FaultChoices, from: number, to: number): number {
  return Math.max(1, Math.round((failoverMs * draws.between(10 * from, 10 * to)) / 1_000));
}

const brief = (choices: FaultChoices): number => shareOf(choices, 2, 15);
const long = (choices: FaultChoices): number => shareOf(choices, 100, 125);

/** A crashed node restarts either well before a takeover or after it. */
function outage(choices: FaultChoices): number {
  return choices.draws.chance(300) ? long(choices) : brief(choices);
}

/** Other faults also end at about the time that the system notices them. */
function span(choices: FaultChoices): number {
  return choices.draws.chance(300) ? long(choices) : shareOf(choices, 15, 80);
}

export function oneOf({ draws }: FaultChoices, names: readonly string[]): string {
  return names[draws.between(0, Math.max(0, names.length - 1))] ?? "";
}

function primary(choices: FaultChoices): string {
  return choices.hasPrimary ? "active" : oneOf(choices, choices.topology.hosts);
}

/** Names, unlike `random`, stay the same when a shrink removes other steps. */
function host(choices: FaultChoices): string {
  return choices.draws.chance(600) ? primary(choices) : oneOf(choices, choices.topology.hosts);
}

/** A fault on one host, with no other field. */
export function onHost(fault: string): DrawFault {
  return (it) => ({ fault, on: host(it), forMs: span(it) });
}

const delay = (it: FaultChoices): number => Math.min(DELAY_MAX_MS, shareOf(it, 1, 15));

const restart: DrawFault = (it) => ({
  fault: "restart-host",
  on: host(it),
  during: "unfinished-write",
  forMs: outage(it),
});

const stop: DrawFault = (it) => ({
  fault: "stop-host",
  on: it.draws.chance(300) ? "all" : host(it),
  forMs: brief(it),
  graceMs: long(it),
});

/** @param sign negative sets the clock back */
function jumpClock(it: FaultChoices, sign = it.draws.pick([-1, 1])): RandomFault {
  return { ...onHost("jump-clock")(it), byMs: sign * shareOf(it, 300, 3_000) };
}

const cutOnePower: DrawFault = (it) => {
  const on = oneOf(it, it.topology.hosts);
  return { ...cutPower(it), on, first: on };
};

const cutPower: DrawFault = (it) => ({
  fault: "cut-power",
  first: oneOf(it, it.topology.hosts),
  during: "unfinished-write",
  forMs: brief(it),
  secondAfterMs: brief(it),
});

const partition: DrawFault = (it) => {
  const groups = it.draws.pick(SHAPES);
  return { fault: "partition", on: host(it), groups, cut: it.draws.pick(CUTS), forMs: span(it) };
};

const oneWay: DrawFault = (it) => ({ ...onHost("partition")(it), way: it.draws.pick(ONE_WAY) });

const isolate: DrawFault = (it) => ({ ...onHost("isolate-host")(it), cut: it.draws.pick(CUTS) });

function cutLink(cut: string): DrawFault {
  return (it) => {
    const links = it.topology.links.map(({ id }) => id);
    return { fault: `${cut}-link`, on: oneOf(it, links), forMs: span(it) };
  };
}

/** With `in`, requests arrive and only their replies are lost. */
const cutClients: DrawFault = (it) => ({
  fault: "blackhole-link",
  on: "clients",
  way: it.draws.pick(["both", "in"]),
  forMs: span(it),
});

const slowLinks: DrawFault = (it) => {
  const latencyMs = delay(it);
  return {
    ...onHost("delay-link")(it),
    latencyMs,
    jitterMs: it.draws.between(0, latencyMs),
    ...(it.draws.chance(300) ? { lossPercent: it.draws.between(1, 5) } : {}),
  };
};

const slowClients: DrawFault = (it) => ({ ...slowLinks(it), on: "clients" });

const flap: DrawFault = (it) => ({
  ...onHost("flap-link")(it),
  downMs: Math.max(50, shareOf(it, 10, 40)),
  upMs: Math.max(50, shareOf(it, 5, 20)),
});

const killWitness: DrawFault = (it) => ({
  fault: "kill-quorum",
  on: oneOf(it, it.topology.services),
  forMs: outage(it),
});

/** An adapter's nodes change sites with their first leader. A stack's services stay where they are. */
const site = (it: FaultChoices): string =>
  oneOf(it, it.hasPrimary ? ["site-a", "site-b"] : it.topology.hosts);

const isolateSite: DrawFault = (it) => ({ fault: "isolate-site", on: site(it), forMs: span(it) });

const siteLoss: DrawFault = (it) => ({ fault: "cut-site-power", on: site(it), forMs: long(it) });

const slowDisk: DrawFault = (it) => ({
  ...onHost("break-disk")(it),
  ...(it.draws.chance(500) ? { how: "stall" } : { how: "slow", slowMs: delay(it) }),
});

const failedDisk: DrawFault = (it) => ({
  ...onHost("break-disk")(it),
  how: it.draws.pick(DISK_ERRORS),
  restart: true,
});

const blankDisk: DrawFault = (it) => ({ fault: "blank-disk", on: host(it), forMs: outage(it) });

function damage(how: string): DrawFault {
  return (it) => {
    const place = it.draws.between(0, 999);
    return { fault: "damage-disk", on: host(it), how, place, forMs: brief(it) };
  };
}

/** Not every system supports each of these. A family that is missing needs Faultline's hosts. */
export const FAULTS_BY_FAMILY: Readonly<Partial<Record<Family, readonly DrawFault[]>>> = {
  kill: [restart, stop],
  pause: [onHost("pause-host"), jumpClock],
  links: [partition, partition, oneWay, isolate, ...[...new Set(CUTS)].map(cutLink), cutClients],
  flap: [flap],
  lossy: [slowLinks, slowClients],
  sites: [isolateSite, siteLoss],
  quorum: [killWitness],
  power: [cutPower, cutOnePower],
  disks: [blankDisk],
  "disk-faults": [slowDisk, failedDisk],
  damage: [damage("flip"), damage("truncate")],
  "disk-lies": [onHost("lose-flushes")],
};

/** Faults that can take effect whatever else is broken, so they can join another. */
export const SECOND_FAULTS: readonly DrawFault[] = [
  restart,
  restart,
  onHost("pause-host"),
  jumpClock,
  cutOnePower,
];

/** The profile `grey`: nothing fails outright. */
export const GREY_FAULTS: readonly DrawFault[] = [
  oneWay,
  flap,
  slowLinks,
  slowDisk,
  onHost("pause-host"),
];

/** The first fault hits a recovered system. Each later one has a `when`. */
export type Sequence = readonly RandomFault[];

interface Recipe {
  /** A fault that the system must tolerate too, because the sequence amounts to it. */
  readonly implies?: string;
  readonly draw: (choices: FaultChoices) => Sequence;
}

export function afterRecovery(fault: RandomFault, restMs: number): RandomFault {
  return { ...fault, when: { after: "recovered", plusMs: restMs } };
}

/** Not every system shows every event, so the fault follows anyway once the event is overdue. */
export function atEvent(after: string, fault: RandomFault, it: FaultChoices): RandomFault {
  const plusMs = shareOf(it, 0, after === "recovering" ? 20 : 2);
  return { ...fault, when: { after, plusMs, withinMs: shareOf(it, 60, 90) } };
}

export function during(fault: RandomFault, plusMs = 0): RandomFault {
  return { ...fault, when: { after: "injected", plusMs } };
}

function onEveryDisk({ topology }: FaultChoices, fields: { readonly forMs: number }): Sequence {
  return topology.hosts.map((on, index) => {
    const fault = { fault: "break-disk", on, ...fields };
    return index === 0 ? fault : during(fault);
  });
}

const crash = (it: FaultChoices, on: string): RandomFault => ({
  fault: "restart-host",
  on,
  during: "unfinished-write",
  forMs: brief(it),
});

/** Long enough for a successor to take writes while the old primary still has its clients. */
const depose = (it: FaultChoices, fault: string): RandomFault => ({
  fault,
  on: primary(it),
  during: "unfinished-write",
  forMs: shareOf(it, 125, 150),
});

const anyHost = (it: FaultChoices): string => oneOf(it, it.topology.hosts);

/**
 * Sequences of faults that expose the classic bugs of replicated servers. Every random plan has
 * each one that its system and profile allow.
 */
export const RECIPES: readonly Recipe[] = [
  // What a node writes after it has repaired a torn log shows only at its next start.
  { draw: (it) => [cutPower(it), afterRecovery(crash(it, "all"), shareOf(it, 10, 30))] },
  // A slight delay leaves the load at full speed, until a node compacts its log.
  {
    draw(it) {
      const forMs = shareOf(it, 125, 175);
      return [
        { fault: "delay-link", on: anyHost(it), latencyMs: it.draws.between(1, 3), forMs },
        { ...cutPower(it), when: { after: "rename", plusMs: shareOf(it, 2, 15), withinMs: forMs } },
        afterRecovery(cutPower(it), shareOf(it, 10, 30)),
      ];
    },
  },
  // Slow flushes widen the time in which a rename or a write is visible but not durable.
  {
    draw(it) {
      const slow = { how: "slow", slowMs: it.draws.between(10, 40), forMs: shareOf(it, 90, 100) };
      return [...onEveryDisk(it, slow), atEvent("rename", cutPower(it), it)];
    },
  },
  // One node's ignored write error is hidden by the copies of the others, and by its own memory.
  {
    implies: "cut-power",
    draw(it) {
      const forMs = shareOf(it, 40, 60);
      const failing = { how: it.draws.pick(["write-error", "full"]), forMs, restart: true };
      const kill = { fault: "restart-host", on: "all", forMs };
      return [...onEveryDisk(it, failing), during(kill, Math.round(0.6 * forMs))];
    },
  },
  // The primary first loses only the replies, so its last writes are replicated but unconfirmed.
  {
    draw(it) {
      const cut = depose(it, "isolate-host");
      const forMs = shareOf(it, 40, 50);
      const deaf = { fault: "blackhole-link", on: cut["on"], way: "in", forMs };
      return [deaf, during(cut, shareOf(it, 2, 8))];
    },
  },
  // A lease is renewed until the cut, so only a jump after the cut can prolong it.
  {
    draw(it) {
      const cut = depose(it, "isolate-host");
      return [cut, during({ ...jumpClock(it, -1), on: "same", forMs: cut.forMs })];
    },
  },
  { draw: (it) => [depose(it, "pause-host"), atEvent("takeover", crash(it, primary(it)), it)] },
  {
    draw: (it) => [
      { ...crash(it, primary(it)), forMs: long(it) },
      atEvent("election", crash(it, anyHost(it)), it),
    ],
  },
  {
    draw: (it) => [
      crash(it, "all"),
      atEvent("recovering", crash(it, it.draws.pick(["all", anyHost(it)])), it),
      atEvent("takeover", crash(it, primary(it)), it),
    ],
  },
];

/**
 * The random faults for a system that Faultline only sees from outside, such as etcd.
 *
 * Durations scale with the system's failover time: `brief` ends well before a failover, `long`
 * outlasts it, `span` may do either, and `shareOf` picks between two percentages of it. `chance`
 * takes a probability in thousandths. An entry that a list repeats is picked more often.
 */

import type { Family } from "../../harness/rig/profiles.ts";
import { SHAPES } from "../faults/partition.ts";
import {
  brief,
  cutPower,
  type DrawFault,
  type FaultChoices,
  host,
  jumpClock,
  long,
  oneOf,
  onHost,
  shareOf,
  span,
} from "./fault-choices.ts";

/** A cut drops bytes (`blackhole`), holds them until the heal (`jam`) or refuses connections. */
const CUTS = ["blackhole", "blackhole", "jam", "refuse"] as const;
const ONE_WAY = ["out", "in"] as const;
const DISK_ERRORS = ["offline", "write-error", "full"] as const;
/** The most that `delay-link` and `break-disk` accept. */
const DELAY_MAX_MS = 10_000;

/** A crashed node restarts either well before a takeover or after it. */
function outage(choices: FaultChoices): number {
  return choices.draws.chance(300) ? long(choices) : brief(choices);
}

const delay = (choices: FaultChoices): number => Math.min(DELAY_MAX_MS, shareOf(choices, 1, 15));

const restart: DrawFault = (choices) => ({
  fault: "restart-host",
  on: host(choices),
  during: "unfinished-write",
  forMs: outage(choices),
});

const stop: DrawFault = (choices) => ({
  fault: "stop-host",
  on: choices.draws.chance(300) ? "all" : host(choices),
  forMs: brief(choices),
  graceMs: long(choices),
});

const cutOnePower: DrawFault = (choices) => {
  const on = oneOf(choices, choices.topology.hosts);
  return { ...cutPower(choices), on, first: on };
};

const partition: DrawFault = (choices) => {
  const groups = choices.draws.pick(SHAPES);
  return {
    fault: "partition",
    on: host(choices),
    groups,
    cut: choices.draws.pick(CUTS),
    forMs: span(choices),
  };
};

const oneWay: DrawFault = (choices) => ({
  ...onHost("partition")(choices),
  way: choices.draws.pick(ONE_WAY),
});

const isolate: DrawFault = (choices) => ({
  ...onHost("isolate-host")(choices),
  cut: choices.draws.pick(CUTS),
});

function cutLink(cut: string): DrawFault {
  return (choices) => {
    const links = choices.topology.links.map(({ id }) => id);
    return { fault: `${cut}-link`, on: oneOf(choices, links), forMs: span(choices) };
  };
}

/** With `in`, requests arrive and only their replies are lost. */
const cutClients: DrawFault = (choices) => ({
  fault: "blackhole-link",
  on: "clients",
  way: choices.draws.pick(["both", "in"]),
  forMs: span(choices),
});

const slowLinks: DrawFault = (choices) => {
  const latencyMs = delay(choices);
  return {
    ...onHost("delay-link")(choices),
    latencyMs,
    jitterMs: choices.draws.between(0, latencyMs),
    ...(choices.draws.chance(300) ? { lossPercent: choices.draws.between(1, 5) } : {}),
  };
};

const slowClients: DrawFault = (choices) => ({ ...slowLinks(choices), on: "clients" });

const flap: DrawFault = (choices) => ({
  ...onHost("flap-link")(choices),
  downMs: Math.max(50, shareOf(choices, 10, 40)),
  upMs: Math.max(50, shareOf(choices, 5, 20)),
});

const killWitness: DrawFault = (choices) => ({
  fault: "kill-quorum",
  on: oneOf(choices, choices.topology.services),
  forMs: outage(choices),
});

/**
 * Picks a site. With a primary, placement depends on which node leads first, so the plan names the
 * site itself. Without one, placement is fixed, and a node's name stands for its site.
 */
const site = (choices: FaultChoices): string =>
  oneOf(choices, choices.hasPrimary ? ["site-a", "site-b"] : choices.topology.hosts);

const isolateSite: DrawFault = (choices) => ({
  fault: "isolate-site",
  on: site(choices),
  forMs: span(choices),
});

const siteLoss: DrawFault = (choices) => ({
  fault: "cut-site-power",
  on: site(choices),
  forMs: long(choices),
});

const slowDisk: DrawFault = (choices) => ({
  ...onHost("break-disk")(choices),
  ...(choices.draws.chance(500) ? { how: "stall" } : { how: "slow", slowMs: delay(choices) }),
});

const failedDisk: DrawFault = (choices) => ({
  ...onHost("break-disk")(choices),
  how: choices.draws.pick(DISK_ERRORS),
  restart: true,
});

const blankDisk: DrawFault = (choices) => ({
  fault: "blank-disk",
  on: host(choices),
  forMs: outage(choices),
});

function damage(how: string): DrawFault {
  return (choices) => {
    const place = choices.draws.between(0, 999);
    return { fault: "damage-disk", on: host(choices), how, place, forMs: brief(choices) };
  };
}

/**
 * The faults of each family. Not every system supports all of them. A family that is not listed
 * applies only to Faultline's own hosts.
 */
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

/** Grey failures, for the profile `grey`: nothing fails outright. */
export const GREY_FAULTS: readonly DrawFault[] = [
  oneWay,
  flap,
  slowLinks,
  slowDisk,
  onHost("pause-host"),
];

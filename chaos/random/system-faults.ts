/** The random faults for a system that Faultline only sees from outside, such as etcd. */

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

const CUTS = ["blackhole", "blackhole", "jam", "refuse"] as const;
const ONE_WAY = ["out", "in"] as const;
const DISK_ERRORS = ["offline", "write-error", "full"] as const;
/** The most that `delay-link` and `break-disk` accept. */
const DELAY_MAX_MS = 10_000;

/** A crashed node restarts either well before a takeover or after it. */
function outage(choices: FaultChoices): number {
  return choices.draws.chance(300) ? long(choices) : brief(choices);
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

const cutOnePower: DrawFault = (it) => {
  const on = oneOf(it, it.topology.hosts);
  return { ...cutPower(it), on, first: on };
};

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

/** The deadlines of a run, scaled by the latency between hosts and the guest's boot time. */

import { isNative } from "../../../harness/guests/guest.ts";
import {
  bootMsOf,
  guestOf,
  isCheckpointed,
  type LevelChoice,
} from "../../../harness/guests/registry.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Geography } from "../../../harness/rig/rig.ts";
import { timingOf } from "../../../harness/rig/sites.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { Plan } from "../../plan/plan.ts";

type Topology = Geography & LevelChoice & Pick<Plan["topology"], "bootDelayMs" | "dr">;

/** Base time from the cluster's start to a redundant pair, without the guest's boot delay. */
const REDUNDANT_WITHIN_MS = 10_000;
/** A native guest sends its whole installation to a recovery site, which may be gigabytes. */
const FIRST_COPY_MS = 1_800_000;
/** Time to copy a checkpointed VM's memory to the standby. */
const JOIN_MS = 120_000;
/** A standby that stalled during a compose guest's set-up must copy what it missed. */
const SET_UP_COPY_MS = 120_000;
/** Allowance for handshake, registration, first resync and lockstep join. */
const START_ROUND_TRIPS = 100;
/** Time to stop the clients and read every key, without link delay. */
const FINAL_READS_MS = 10_000;
/** Extra time for each millisecond of one-way delay, since each batch takes a round trip. */
const FINAL_READS_PER_DELAY_MS = 1_000;

/** Time allowed from the cluster's start to a redundant pair. Unit: milliseconds. */
export function redundantWithinMs(topology: Topology): number {
  const { bootDelayMs, linkDelayMs, quorumRtt = 0 } = topology;
  const roundTripMs = Math.ceil(Math.max(2 * linkDelayMs, quorumRtt));
  const { claimWait } = timingOf(topology);
  const guest = guestOf(topology);
  const joinMs = isCheckpointed(topology) ? JOIN_MS : 0;
  const firstCopyMs = isNative(guest) && topology.dr !== undefined ? FIRST_COPY_MS : 0;
  return (
    Math.max(REDUNDANT_WITHIN_MS, 3 * claimWait) +
    bootDelayMs +
    joinMs +
    firstCopyMs +
    (guest.kind === "service" ? SET_UP_COPY_MS : 0) +
    START_ROUND_TRIPS * roundTripMs
  );
}

/** Time allowed for the clients to stop and for every key to be read back. */
export function finalReadsUs({ linkDelayMs }: Topology): Micros {
  return 1_000 * (FINAL_READS_MS + FINAL_READS_PER_DELAY_MS * Math.ceil(linkDelayMs));
}

/**
 * Timeout for each of a plan's waits: its deadline plus the guest's boot time. `--deadline` replaces
 * the fixed allowance for a program's start. A VM image has its own setting for that.
 */
export function patienceUs({
  deadlineMs,
  isDeadlineGiven,
  topology,
}: Pick<Plan, "deadlineMs" | "isDeadlineGiven" | "topology">): Micros {
  const { kind, hasApplication } = guestOf(topology);
  const includesStart = isDeadlineGiven === true && (kind === "program" || hasApplication === true);
  return 1_000 * (deadlineMs + (includesStart ? topology.bootDelayMs : bootMsOf(topology)));
}

/** How long a fault can go undetected at this distance. A healthy state must outlast it. */
export function unnoticedUs(topology: Plan["topology"]): Micros {
  const ownMs = systemOf(topology).timing.unnoticedMs?.(topology);
  if (ownMs !== undefined) return Math.ceil(1_000 * ownMs);
  const { silence, lateTick } = timingOf(topology);
  return Math.ceil(1_000 * (silence + topology.linkDelayMs + 2 * lateTick));
}

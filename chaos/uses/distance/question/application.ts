/** The rules for a question about a whole application: a compose service with HTTP requests. */

import { guestOf } from "../../../../harness/guests/registry.ts";
import { ROUTE_FACTOR } from "../../../../harness/record/fibre.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { RTT_MAX_MS } from "../../../plan/choices.ts";
import { parseSites } from "../../../plan/sites.ts";
import type { WorkloadChoice } from "../load/workload.ts";
import { badFlag, flagOf, LINK_FLAGS, read, roundTripsOf, type SweepFlags } from "./flags.ts";

const EXAMPLE =
  '--guest ./compose.yml#db --workload ./requests.http --distance 150mi --objective "request p95 < 300ms"';
/** How much longer a link the count of round trips may use, in the order of preference. */
const HEADROOMS_MS = [400, 200, 100, 50];

export function isAboutApplication(
  flags: SweepFlags,
  workload: WorkloadChoice | undefined,
): boolean {
  return guestOf(flags).hasApplication === true && traitsOf(workload?.name).replacesProbe;
}

/** @throws UsageError for anything but the latency of requests, which is all that is measured */
export function requireApplicationQuestion(
  flags: SweepFlags,
  objectives: readonly Objective[],
): void {
  const other = objectives.find(({ metric }) => metric.kind !== "request");
  if (other !== undefined) {
    const instead =
      other.metric.kind === "downtime" ? ". `faultline run` measures its downtime" : "";
    throw badFlag(
      `an application's objectives are about requests, which are its write and its read. "${other.text}" is not${instead}`,
      EXAMPLE,
    );
  }
  const surplus = (["dataSize", "withDr"] as const).find((flag) => flags[flag] !== undefined);
  if (surplus !== undefined)
    throw badFlag(
      `${flagOf(surplus)} is for the service alone: leave out --workload or that flag`,
      EXAMPLE,
    );
}

/**
 * At Level 3 a compose guest is emulated, and only the round trips of its requests carry over.
 * @throws UsageError for a question that needs more
 */
export function requireCountedQuestion(
  flags: SweepFlags,
  settings: { readonly isApplication: boolean; readonly points: number },
): void {
  const surplus = (["rate", "flush", "ping", ...LINK_FLAGS] as const).find(
    (flag) => flags[flag] !== undefined,
  );
  const refuse = (advice: string) =>
    badFlag(
      `at Level 3 a compose guest is emulated, so only its requests' round trips are counted: ${advice}`,
      `${EXAMPLE} --level 3 --base-latency 20ms`,
    );
  if (!settings.isApplication) throw refuse("give a request file or a URL as --workload");
  if (surplus !== undefined) throw refuse(`leave out ${flagOf(surplus)}`);
  if (settings.points > 1) throw refuse("ask about one distance, at this level alone");
}

/** Sizes the pair's timeouts for the long link of the count, as far as the user's own allow. */
export function withRoomToCount(flags: SweepFlags): SweepFlags {
  if (flags.assumedRtt !== undefined) return flags;
  const routeFactor = read("routeFactor", flags.routeFactor ?? String(ROUTE_FACTOR.default));
  const rtt = Math.max(...roundTripsOf(flags, routeFactor));
  const assumedRtt = HEADROOMS_MS.map(
    (ms) => `${Math.min(RTT_MAX_MS, Math.ceil(rtt) + ms)}ms`,
  ).find((candidate) => isAccepted({ ...flags, distance: undefined, rtt, assumedRtt: candidate }));
  return assumedRtt === undefined ? flags : { ...flags, assumedRtt };
}

function isAccepted(fields: object): boolean {
  try {
    parseSites(fields);
    return true;
  } catch (error: unknown) {
    if (error instanceof HarnessError) return false;
    throw error;
  }
}

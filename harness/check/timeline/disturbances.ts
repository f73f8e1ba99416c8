/** Finds what disturbed a test, and when. timeline.ts names each cause. */

import { isSimulated } from "../../record/beds.ts";
import { concerns } from "../../record/by-vm.ts";
import { eventsNamed } from "../../record/events.ts";
import type { Micros, Recovery, RunEvent } from "../../record/types.ts";
import { isRateLimited } from "../clients/rate-limit.ts";
import { stoppedByVolumeAt } from "../native/guest-exits.ts";
import { solePeriods, unbroken } from "../pair/sole-periods.ts";
import type { Gap } from "../recovery/gaps.ts";
import { faultsOf, healedAt } from "../shared/events.ts";
import { phaseStart } from "../shared/operations.ts";
import { checkRealLinks } from "../sites/real-links.ts";
import { siteClocksIn } from "../sites/site-clocks.ts";
import type { Stretch, TimedRecord } from "./record.ts";

const NEVER = Number.POSITIVE_INFINITY;
const THROUGHOUT: Gap = { from: 0, to: NEVER };
/** A host reports its stalls once in this time. */
const STALL_WINDOW_US = 2_000_000;
/** The stages of a failover: detect, arbitrate, boot, serve. */
const STAGES = 4;
/** The guest's error when the workload has filled its memory. */
const MEMORY_FULL = "OOM command not allowed";

/**
 * Without CPU time, replies come late and hosts take each other for dead. A lasting shortage is
 * measured over the whole fault phase, and stalls one by one.
 */
export function starvationIn({ setup, lines, events }: TimedRecord): Stretch[] {
  const [starved] = eventsNamed(events, "starved");
  if (starved === undefined) return [];
  const faultPhaseAt = phaseStart(lines, "fault") ?? 0;
  const stalls = starved.stallsMs?.map(([from, to]) => ({
    from: faultPhaseAt + 1_000 * from,
    to: faultPhaseAt + 1_000 * (to + setup.failoverMs),
  }));
  return (stalls ?? [THROUGHOUT]).map((span) => ({ ...span, detail: `${starved.why}` }));
}

/** Work that takes a share of the CPU can account for that share of any time, and for no more. */
export function contentionIn({ events }: TimedRecord): Stretch[] {
  const first = eventsNamed(events, "contended").slice(0, 1);
  return first.map(({ why = "", share = 0 }) => ({ ...THROUGHOUT, detail: why, share }));
}

/** Each stage of a failover may be as late as a reply was in the baseline. */
export function noiseIn({ injected, calmGapMs = 0 }: TimedRecord): Stretch[] {
  const detail = calmGapMs.toFixed(1);
  return injected.map(({ at }) => ({ from: at, to: at + 1_000 * STAGES * calmGapMs, detail }));
}

/** The nodes at another site stamp their events with an estimate of the harness's clock. */
export function clockErrorIn({ events }: TimedRecord): Stretch[] {
  return siteClocksIn(events).map(() => THROUGHOUT);
}

/** An outage of the link between the user's own sites is a fault that the plan does not have. */
export function linkOutagesIn({ plan, setup, events }: TimedRecord): Stretch[] {
  const { verdict, why: detail } = checkRealLinks(events, setup.failureTimeoutMs);
  if (verdict === "pass") return [];
  const failoverUs = 1_000 * (setup.failoverMs + plan.topology.bootDelayMs);
  const outages = eventsNamed(events, "link-silent")
    .filter(({ forUs = 0 }) => Math.round(forUs / 1_000) >= setup.failureTimeoutMs)
    .map(({ fromAtUs: from = 0, forUs = 0 }) => ({ from, to: from + forUs + failoverUs }));
  const caused = unplannedFailovers(events).filter((failover) =>
    outages.some(({ from, to }) => from <= failover.from && failover.from <= to),
  );
  return [...outages, ...caused].map((span) => ({ ...span, detail }));
}

/**
 * A real host stalled, and the pair split up without any fault. The plan's faults then meet other
 * roles than it assumes. That concerns every VM, since `active` names the host of one of them.
 */
export function stallsIn({ plan, events, eventsOfAllVms = events }: TimedRecord): Stretch[] {
  const stalls = eventsNamed(eventsOfAllVms, "alert").filter(
    ({ code }) => code === "watcher-starved",
  );
  if (isSimulated(plan.bed) || stalls.length === 0) return [];
  const vms = new Set(eventsNamed(eventsOfAllVms, "page").map(({ vm = "" }) => vm));
  return [...vms]
    .flatMap((vm) => unplannedFailovers(eventsOfAllVms.filter((event) => concerns(event, vm))))
    .flatMap((span) => {
      // A fault, such as a pause, explains the stalls that follow it.
      const faults = eventsNamed(events, "fault").map(({ at }) => at);
      const from = Math.max(
        span.from - STALL_WINDOW_US,
        ...faults.filter((at) => at < span.from).map((at) => at + STALL_WINDOW_US),
      );
      const to = Math.min(span.to, ...faults.filter((at) => at > span.from));
      const stall = stalls.find(({ at }) => at >= from && at <= to);
      const loss = `the pair lost its redundancy at ${(span.from / 1e6).toFixed(1)} s`;
      const detail = `${stall?.source} stalled, and ${loss}, which no fault of the plan caused`;
      return stall === undefined ? [] : { ...span, detail };
    });
}

/** The standalone periods that began in a pair that had recovered from every fault so far. */
function unplannedFailovers(events: readonly RunEvent[]): readonly Gap[] {
  const faults = faultsOf(events);
  const paired = eventsNamed(events, "state").filter(
    ({ derived }) => derived === "duplex" || derived === "pre-elected",
  );
  return unbroken(solePeriods(events)).flatMap(({ from, until }) => {
    const heals = faults.filter(({ at }) => at <= from).map((fault) => healedAt(fault, events));
    const calmFrom = Math.max(0, ...heals);
    return paired.some(({ at }) => at > calmFrom && at < from) ? { from, to: until } : [];
  });
}

/**
 * A fault that did not act cannot lead to its outcome. A random plan relies on none of its faults,
 * and a refused command is the system's own doing.
 */
export function idleFaultIn({ plan, injected }: TimedRecord): Stretch[] {
  const first = injected.find(({ isIdle }) => isIdle);
  if (first === undefined || plan.swarm) return [];
  const detail = `${first.name} of ${first.target} did not take effect`;
  return [{ from: first.at, to: NEVER, detail }];
}

/** No step acted. Otherwise an idle fault does not slow the recovery from the one that did. */
export function idlePlanIn(record: TimedRecord): Stretch[] {
  return record.injected.every(({ isIdle }) => isIdle) ? idleFaultIn(record) : [];
}

export function overlapIn({ isBeyondPromises, injected }: TimedRecord): Stretch[] {
  return isBeyondPromises ? [{ from: injected.at(-1)?.at ?? 0, to: NEVER }] : [];
}

/** The other nodes may still have been about to serve again, and did not get their deadline. */
export function lostNodeIn({ events }: TimedRecord): Stretch[] {
  const [missed] = eventsNamed(events, "not-reached");
  return missed?.exited ? [{ from: missed.at, to: NEVER, detail: missed.exited }] : [];
}

export function fullVolumeIn({ events, operations = [] }: TimedRecord): Stretch[] {
  const from = stoppedByVolumeAt(events, operations);
  return from === null ? [] : [{ from, to: NEVER }];
}

/** Refusals after a probe's last acknowledgement that the workload caused, by filling the guest. */
export function fullMemoryIn({ operations = [] }: TimedRecord): Stretch[] {
  const lastAcks = new Map<unknown, Micros>();
  const probing = operations.filter(({ role }) => role === "probe");
  for (const { site, end } of probing)
    if (end.kind === "ok") lastAcks.set(site, Math.max(lastAcks.get(site) ?? 0, end.at));
  const refused = probing.flatMap(({ site, invokedAt, end }) =>
    end.kind === "fail" && end.at > (lastAcks.get(site) ?? 0) && end.error.startsWith(MEMORY_FULL)
      ? { from: invokedAt, to: end.at }
      : [],
  );
  return refused.map((span) => ({ ...span, detail: `${refused.length}` }));
}

/** A limit with a large burst lets the baseline pass, and refuses the same load later. */
export function rateLimitIn({ lines, events, watchedTo }: TimedRecord): Stretch[] {
  const from = eventsNamed(events, "fault").findLast(({ at }) => at < (watchedTo ?? 0))?.at ?? 0;
  const failures = lines.flatMap((line) =>
    "error" in line && line.at > from && line.at <= (watchedTo ?? 0) ? line : [],
  );
  const limited = failures.filter(({ type, error }) => isRateLimited({ kind: type, error }));
  if (2 * limited.length <= failures.length) return [];
  // A refused request accounts for the time from the request before it to the one after it.
  const refused = new Set(limited.map(({ op }) => op));
  const sent = lines.filter((line) => line.type === "invoke");
  const detail = `${limited.length}`;
  return sent.flatMap(({ op, at }, index) =>
    refused.has(op)
      ? { from: sent[index - 1]?.at ?? at, to: sent[index + 1]?.at ?? at, detail }
      : [],
  );
}

/** The test began before the stack was set up. A job may exit or lock tables. */
export function lateJobsIn(record: TimedRecord): Stretch[] {
  const jobs = eventsNamed(record.events, "late-jobs").flatMap(({ services = [] }) => services);
  return jobs.map((job) => ({ from: 0, to: endOfJob(job, record), detail: jobs.join(", ") }));
}

/**
 * A job that ends after a fault looks like a service that is down, and the run waits for it in vain.
 * That keeps the stack from counting as redundant, but does nothing to its clients.
 */
export function awaitedJobIn(record: TimedRecord): Stretch[] {
  const { events, convergedAt, watchedTo } = record;
  const faultAt = faultsOf(events)[0]?.at ?? NEVER;
  const awaited = lateJobsIn(record).filter(({ to }) => to > faultAt && to < (watchedTo ?? 0));
  return convergedAt === null ? awaited.map((job) => ({ ...job, ...THROUGHOUT })) : [];
}

/**
 * A job acts until its last exit. One that failed has left the set-up incomplete, which can keep
 * the application from ever recovering.
 */
function endOfJob(job: string, { events, convergedAt, figures }: TimedRecord): Micros {
  const ofJob = ({ process }: { readonly process?: string }): boolean => process === job;
  const exit = eventsNamed(events, "exit").findLast(ofJob);
  const startedAt = eventsNamed(events, "started").findLast(ofJob)?.at ?? 0;
  const isOver = ({ measuredMs, brokenRule, silentMs }: Recovery): boolean =>
    (measuredMs !== null || brokenRule !== undefined) && silentMs === undefined;
  const hasRecovered = convergedAt !== null && (figures?.recovery ?? []).every(isOver);
  if (exit !== undefined && exit.at >= startedAt)
    return exit.status === 0 || hasRecovered ? exit.at : NEVER;
  // Only a job that completes before the first fault leaves no exit in the record.
  const faultAt = faultsOf(events)[0]?.at ?? NEVER;
  return startedAt < faultAt ? faultAt : NEVER;
}

/**
 * Clients at a site that is lost for good are never served again. The plan avoids that site
 * (chaos/plan/client-sites.ts), unless only the run shows which host a role names.
 */
export function strandedIn({ plan, setup, injected, events, watchedTo }: TimedRecord): Stretch[] {
  if (plan.swarm || !setup.hostsVms) return [];
  const heals = eventsNamed(events, "fault").filter(
    ({ state, at }) => state === "healed" && at < (watchedTo ?? 0),
  );
  const lasting = injected.filter(
    ({ name, at, isLasting }) => isLasting && !heals.some((it) => it.fault === name && it.at > at),
  );
  const lostAt = (site: string): Micros =>
    lasting.find(({ takenSite }) => takenSite === site)?.at ?? NEVER;
  const from = Math.max(...plan.workload.spec.sites.map(lostAt));
  return from === NEVER ? [] : [{ from, to: NEVER }];
}

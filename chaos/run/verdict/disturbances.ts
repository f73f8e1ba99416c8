/** Finds what disturbed a test, and when. excuses.ts decides which failures that explains. */

import { faultsOf, healedAt } from "../../../harness/check/events.ts";
import { phaseStart } from "../../../harness/check/operations.ts";
import { type EmulatorTime, emulatorTimeIn } from "../../../harness/check/owners/emulator-time.ts";
import { solePeriods, unbroken } from "../../../harness/check/pair/sole-periods.ts";
import { isRateLimited, RATE_LIMIT_ADVICE } from "../../../harness/check/rate-limit.ts";
import { checkRealLinks } from "../../../harness/check/real-links.ts";
import type { Gap } from "../../../harness/check/recovery/gaps.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { concerns } from "../../../harness/record/by-vm.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Concern, Excuse } from "../../../harness/record/excuse.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import { spanOf } from "../../../reports/model/figures.ts";
import { isFaultStep, nameOfStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";
import type { Measured } from "./misses.ts";

export interface Disturbance {
  readonly excuse: Excuse;
  readonly why: string;
  readonly explains: readonly Exclude<Concern, "data">[];
  /** The checks and gates that it can explain, if not all of those concerns. */
  readonly only?: readonly string[];
  /** When it acted, including the failover that it may have caused. */
  readonly spans: readonly Gap[];
  /** The part of that time which it took away, if not all. */
  readonly share?: number;
}

const THROUGHOUT: readonly Gap[] = [{ from: 0, to: Number.POSITIVE_INFINITY }];
/** A host reports its stalls once in this time. */
const STALL_WINDOW_US = 2_000_000;

export function disturbancesIn(evidence: Measured): readonly Disturbance[] {
  const finders = [
    starvationIn,
    contentionIn,
    linkOutageIn,
    stallIn,
    idleFaultIn,
    rateLimitIn,
    lateJobIn,
    awaitedJobIn,
    strandedIn,
    emulatorIn,
  ];
  return finders.flatMap((find) => find(evidence) ?? []);
}

/**
 * Without CPU time, replies come late and hosts take each other for dead. A lasting shortage is
 * measured over the whole fault phase, and stalls one by one.
 */
export function starvationIn({ setup, lines, events }: Evidence): Disturbance | undefined {
  const [starved] = eventsNamed(events, "starved");
  if (starved === undefined) return undefined;
  const why = `the machine was starved: ${starved.why}`;
  const onRunClock = (ms: number): number => (phaseStart(lines, "fault") ?? 0) + 1_000 * ms;
  const stalls = starved.stallsMs?.map(([from, to]) => ({
    from: onRunClock(from),
    to: onRunClock(to + setup.failoverMs),
  }));
  return { excuse: "starved", why, spans: stalls ?? THROUGHOUT, explains: ["time", "outcome"] };
}

/** Work that takes a share of the CPU can account for that share of any time, and for no more. */
function contentionIn({ events }: Evidence): Disturbance | undefined {
  const [contended] = eventsNamed(events, "contended");
  if (contended === undefined) return undefined;
  return {
    excuse: "starved",
    why: `the machine was partly starved: ${contended.why}`,
    explains: ["time"],
    only: ["maxDowntimeMs", "maxRedundancyMs", "maxWriteLatencyMs"],
    spans: THROUGHOUT,
    share: contended.share ?? 0,
  };
}

/** An outage of the link between the user's own sites is a fault that the plan does not have. */
function linkOutageIn({ plan, setup, events }: Evidence): Disturbance | undefined {
  const silence = setup.failureTimeoutMs;
  const { verdict, why } = checkRealLinks(events, silence);
  if (verdict === "pass") return undefined;
  const failoverUs = 1_000 * (setup.failoverMs + plan.topology.bootDelayMs);
  const outages = eventsNamed(events, "link-silent")
    .filter(({ forUs = 0 }) => Math.round(forUs / 1_000) >= silence)
    .map(({ fromAtUs: from = 0, forUs = 0 }) => ({ from, to: from + forUs + failoverUs }));
  const caused = unplannedFailovers(events).filter((failover) =>
    outages.some(({ from, to }) => from <= failover.from && failover.from <= to),
  );
  return {
    excuse: "link-outage",
    why,
    spans: [...outages, ...caused],
    explains: ["time", "outcome"],
  };
}

/**
 * A real host stalled, and the pair split up without any fault. The plan's faults then meet other
 * roles than it assumes. That concerns every VM, since `active` names the host of one of them.
 */
function stallIn({ plan, events, eventsOfAllVms = events }: Evidence): Disturbance | undefined {
  const stalls = eventsNamed(eventsOfAllVms, "alert").filter(
    ({ code }) => code === "watcher-starved",
  );
  if (isSimulated(plan.bed) || stalls.length === 0) return undefined;
  const vms = new Set(eventsNamed(eventsOfAllVms, "page").map(({ vm = "" }) => vm));
  const caused = [...vms]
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
      return stall === undefined ? [] : { ...span, host: stall.source };
    });
  const [first] = caused;
  if (first === undefined) return undefined;
  const why = `${first.host} stalled, and the pair lost its redundancy at ${(first.from / 1e6).toFixed(1)} s, which no fault of the plan caused`;
  return { excuse: "starved", why, spans: caused, explains: ["time", "outcome"] };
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
 * A fault that did not act cannot lead to its outcome. It does not slow the recovery from a step
 * that did act. A random plan relies on none of its faults, and a refused command is the system's
 * own doing.
 */
function idleFaultIn({ plan, injected }: Evidence): Disturbance | undefined {
  const idle = injected.filter(
    ({ step, proof }) => isFaultStep(step) && proof?.hasBitten === false,
  );
  const [first] = idle;
  if (first === undefined || plan.swarm) return undefined;
  return {
    excuse: "fault-did-not-act",
    why: `${nameOfStep(first.step)} of ${first.target} did not take effect`,
    spans: [{ from: first.at, to: Number.POSITIVE_INFINITY }],
    explains: idle.length === injected.length ? ["time", "outcome"] : ["outcome"],
  };
}

/** A limit with a large burst lets the baseline pass, and refuses the same load later. */
function rateLimitIn({ lines, events, watchedTo }: Evidence): Disturbance | undefined {
  const from = eventsNamed(events, "fault").findLast(({ at }) => at < (watchedTo ?? 0))?.at ?? 0;
  const failures = lines.flatMap((line) =>
    "error" in line && line.at > from && line.at <= (watchedTo ?? 0) ? line : [],
  );
  const limited = failures.filter(({ type, error }) => isRateLimited({ kind: type, error }));
  if (2 * limited.length <= failures.length) return undefined;
  const why = `${limited.length} requests after the faults got status 429. ${RATE_LIMIT_ADVICE}`;
  // A refused request accounts for the time from the request before it to the one after it.
  const refused = new Set(limited.map(({ op }) => op));
  const sent = lines.filter((line) => line.type === "invoke");
  const spans = sent.flatMap(({ op, at }, index) =>
    refused.has(op) ? { from: sent[index - 1]?.at ?? at, to: sent[index + 1]?.at ?? at } : [],
  );
  return { excuse: "rate-limit", why, spans, explains: ["time", "outcome"] };
}

/** The test began before the stack was set up. A job may exit or lock tables. */
export function lateJobIn(evidence: Measured): Disturbance | undefined {
  const jobs = eventsNamed(evidence.events, "late-jobs").flatMap(({ services = [] }) => services);
  if (jobs.length === 0) return undefined;
  const why = `a job was still running under the load: ${jobs.join(", ")} (set its label faultline.job)`;
  const spans = jobs.map((job) => ({ from: 0, to: endOfJob(job, evidence) }));
  return { excuse: "late-job", why, spans, explains: ["time", "outcome", "exits"] };
}

/**
 * A job that ends after a fault looks like a service that is down, and the run waits for it in vain.
 * That keeps the stack from counting as redundant, but does nothing to its clients.
 */
function awaitedJobIn(evidence: Measured): Disturbance | undefined {
  const { events, convergedAt, watchedTo } = evidence;
  const late = lateJobIn(evidence);
  const faultAt = faultsOf(events)[0]?.at ?? Number.POSITIVE_INFINITY;
  const isAwaited = ({ to }: Gap): boolean => to > faultAt && to < (watchedTo ?? 0);
  if (late === undefined || convergedAt !== null || !late.spans.some(isAwaited)) return undefined;
  return { ...late, spans: THROUGHOUT, only: ["convergence", "maxRedundancyMs"] };
}

/**
 * A job acts until its last exit. One that failed has left the set-up incomplete, which can keep
 * the application from ever recovering.
 */
function endOfJob(job: string, { events, convergedAt, figures }: Measured): Micros {
  const never = Number.POSITIVE_INFINITY;
  const ofJob = ({ process }: { readonly process?: string }): boolean => process === job;
  const exit = eventsNamed(events, "exit").findLast(ofJob);
  const startedAt = eventsNamed(events, "started").findLast(ofJob)?.at ?? 0;
  const hasRecovered =
    convergedAt !== null && (figures?.recovery ?? []).every((it) => Number.isFinite(spanOf(it)));
  if (exit !== undefined && exit.at >= startedAt)
    return exit.status === 0 || hasRecovered ? exit.at : never;
  // Only a job that completes before the first fault leaves no exit in the record.
  const faultAt = faultsOf(events)[0]?.at ?? never;
  return startedAt < faultAt ? faultAt : never;
}

/**
 * Clients at a site that is lost for good are never served again. The plan avoids that site
 * (plan/client-sites.ts), unless only the run shows which host a role names.
 */
function strandedIn({
  plan,
  setup,
  injected,
  events,
  watchedTo,
}: Evidence): Disturbance | undefined {
  if (plan.swarm || !setup.hostsVms) return undefined;
  const heals = eventsNamed(events, "fault").filter(
    ({ state, at }) => state === "healed" && at < (watchedTo ?? 0),
  );
  const lostSites = injected.flatMap(({ step, takenSite, at }) => {
    if (!isFaultStep(step) || step.forMs !== null) return [];
    if (heals.some((heal) => heal.fault === step.fault && heal.at > at)) return [];
    return { site: takenSite, at };
  });
  const never = Number.POSITIVE_INFINITY;
  const from = Math.max(
    ...plan.workload.spec.sites.map(
      (own) => lostSites.find(({ site }) => site === own)?.at ?? never,
    ),
  );
  if (from === never) return undefined;
  const why = "the clients were at the lost site; place them at the other with clients.sites";
  return {
    excuse: "clients-stranded",
    why,
    spans: [{ from, to: never }],
    explains: ["time", "outcome"],
  };
}

/** The user's services have no emulator in production. A VM image was asked for as it is. */
export function emulatorIn({
  plan,
  setup,
  lines,
  events,
}: Evidence): (Disturbance & EmulatorTime) | undefined {
  if (!setup.isEmulated) return undefined;
  const isUnsteady = eventsNamed(events, "converged").some((event) => event.isUnsteady === true);
  return {
    ...emulatorTimeIn(lines, events, 2_000 * plan.topology.linkDelayMs),
    excuse: "starved",
    why: "the requests waited for the emulated VM, which says nothing about a real server",
    explains: ["time", ...(isUnsteady ? (["outcome"] as const) : [])],
    only: [
      "maxDowntimeMs",
      "recovery",
      "reads",
      "minAvailability",
      "maxWriteLatencyMs",
      isUnsteady ? "convergence" : "expectations",
    ],
  };
}

/**
 * The one rule for what a disturbance of the test may excuse. An excused failure becomes `unknown`,
 * never a pass. No disturbance excuses wrong data. See docs/reference/unknown.md.
 */

import { checkRealLinks } from "../../../harness/check/real-links.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Concern, Excuse } from "../../../harness/record/excuse.ts";
import type { CheckResult, GateResult } from "../../../harness/record/types.ts";
import { timingOf } from "../../../harness/rig/sites.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { isRateLimited, RATE_LIMIT_ADVICE } from "../../../harness/workload/rate-limit.ts";
import { faultOf } from "../../faults/registry.ts";
import { isFaultStep, nameOfStep } from "../../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

export interface Disturbance {
  readonly excuse: Excuse;
  readonly why: string;
  readonly explains: readonly Exclude<Concern, "data">[];
}

/** @param concern what its failure concerns (harness/check/concerns.ts) */
export function excused<Result extends CheckResult | GateResult>(
  result: Result,
  concern: Concern,
  evidence: Evidence,
): Result {
  if (result.verdict !== "fail") return result;
  const finders = [starvationIn, linkOutageIn, idleFaultIn, rateLimitIn, lateJobIn, strandedIn];
  const all = finders.map((find) => find(evidence));
  const cause = all.find((found) => found?.explains.some((explained) => explained === concern));
  if (cause === undefined) return withLateJob(result, evidence);
  const why = `${result.why}; ${cause.why}`;
  return { ...result, verdict: "unknown", excuse: cause.excuse, why };
}

/** Writes that the stack's own job has deleted are lost all the same, but the user must know of it. */
function withLateJob<Result extends CheckResult | GateResult>(
  result: Result,
  evidence: Evidence,
): Result {
  const job = lateJobIn(evidence);
  return job === undefined ? result : { ...result, why: `${result.why}; ${job.why}` };
}

/** Without CPU time, replies come late and hosts take each other for dead. */
export function starvationIn({ events }: Evidence): Disturbance | undefined {
  const [starved] = eventsNamed(events, "starved");
  if (starved === undefined) return undefined;
  const why = `the machine was starved: ${starved.why}`;
  return { excuse: "starved", why, explains: ["time", "outcome"] };
}

/** An outage of the link between the user's own sites is a fault that the plan does not have. */
function linkOutageIn({ plan, events }: Evidence): Disturbance | undefined {
  const { verdict, why } = checkRealLinks(events, timingOf(plan.topology).silence);
  if (verdict === "pass") return undefined;
  return { excuse: "link-outage", why, explains: ["time", "outcome"] };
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
    explains: idle.length === injected.length ? ["time", "outcome"] : ["outcome"],
  };
}

/** A limit with a large burst lets the baseline pass, and refuses the same load later. */
function rateLimitIn({ lines, events, watchedTo }: Evidence): Disturbance | undefined {
  const from = eventsNamed(events, "fault").findLast(({ at }) => at < (watchedTo ?? 0))?.at ?? 0;
  const failures = lines.flatMap((line) =>
    "error" in line && line.at > from && line.at <= (watchedTo ?? 0) ? line : [],
  );
  const limited = failures.filter(({ type, error }) => isRateLimited({ kind: type, error })).length;
  if (2 * limited <= failures.length) return undefined;
  const why = `${limited} requests after the faults got status 429. ${RATE_LIMIT_ADVICE}`;
  return { excuse: "rate-limit", why, explains: ["time", "outcome"] };
}

/** The test began before the stack was set up. A job may exit or lock tables. */
function lateJobIn({ events }: Evidence): Disturbance | undefined {
  const jobs = eventsNamed(events, "late-jobs").flatMap(({ services = [] }) => services);
  if (jobs.length === 0) return undefined;
  const why = `a job was still running under the load: ${jobs.join(", ")} (set its label faultline.job)`;
  return { excuse: "late-job", why, explains: ["time", "outcome", "exits"] };
}

/**
 * Clients at a site that is lost for good are never served again. The plan avoids that site
 * (plan/client-sites.ts), unless only the run shows which host a role names.
 */
function strandedIn({ plan, injected, events, watchedTo }: Evidence): Disturbance | undefined {
  const system = systemOf(plan.topology);
  if (plan.swarm || system.vms === undefined) return undefined;
  const topology = { ...system.topology(plan.topology), quorumSite: plan.topology.quorumSite };
  const heals = eventsNamed(events, "fault").filter(
    ({ state, at }) => state === "healed" && at < (watchedTo ?? 0),
  );
  const lostSites = injected.flatMap(({ step, target, at }) => {
    if (!isFaultStep(step) || step.forMs !== null || !topology.hosts.includes(target)) return [];
    if (heals.some((heal) => heal.fault === step.fault && heal.at > at)) return [];
    return faultOf(step.fault)?.strands?.(step, { topology, resolve: () => target }) ?? [];
  });
  if (!plan.workload.spec.sites.every((site) => lostSites.includes(site))) return undefined;
  const why = "the clients were at the lost site; place them at the other with clients.sites";
  return { excuse: "clients-stranded", why, explains: ["time", "outcome"] };
}

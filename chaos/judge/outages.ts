/**
 * Finds periods in which the service was unavailable by design. A host's own state is not enough:
 * the record must also show the cause, so that a pair that is merely stuck never gets this label.
 */
import { healedAt, nameOf } from "../../harness/check/events.ts";
import type { Operation } from "../../harness/check/operations.ts";
import type { Micros, Outage, RunEvent } from "../../harness/record/types.ts";
import { nameOfStep } from "../plan/steps.ts";
import type { Evidence } from "./evidence.ts";

/** Shorter periods are part of an ordinary failover. */
const OUTAGE_MIN_US = 250_000;
const CUTS = [
  "isolate-host",
  "blackhole-link",
  "refuse-link",
  "jam-link",
  "isolate-site",
  "cut-site-power",
];
const CHANGES = ["state", "page", "exit", "started", "fault", "claim"];
const SERVICES = { none: [], one: ["q1"], two: ["q1", "q2"] } as const;

interface Cut {
  readonly fault: string;
  /** A process, a link id or `all`. */
  readonly on: string;
  readonly hasQuorum: boolean;
  readonly from: Micros;
  readonly to: Micros;
}

interface Cluster {
  readonly services: readonly string[];
  /** The site of each service. A site has the name of its host. */
  readonly sites: readonly string[];
  /** Hosts whose last claim was refused. */
  readonly refused: Set<string>;
  readonly states: Map<string, unknown>;
  readonly rights: Map<string, unknown>;
  readonly down: Set<unknown>;
}

export function outagesByDesign(
  evidence: Evidence,
  operations: readonly Operation[],
): readonly Outage[] {
  const { plan, events, watchedTo } = evidence;
  if (watchedTo === null) return [];
  const changes = events
    .filter(({ what, at }) => CHANGES.includes(what) && at <= watchedTo)
    .sort((left, right) => left.at - right.at);
  const cuts = cutsOf(evidence);
  const services = SERVICES[plan.topology.quorum];
  const cluster: Cluster = {
    services,
    sites: plan.topology.quorumSite ?? [],
    refused: new Set(),
    states: new Map(),
    rights: new Map(),
    down: new Set(),
  };
  const periods: { readonly from: Micros; readonly why: string | null }[] = [];
  for (const event of changes) {
    apply(event, cluster);
    const why = causeOf(
      cluster,
      cuts.filter(({ from, to }) => from <= event.at && event.at < to),
    );
    if (why !== periods.at(-1)?.why) periods.push({ from: event.at, why });
  }
  return periods.flatMap(({ from, why }, index) => {
    const to = periods[index + 1]?.from ?? watchedTo;
    if (why === null || to - from < OUTAGE_MIN_US) return [];
    const wasServed = operations.some(
      ({ invokedAt, end }) => invokedAt > from && end.kind === "ok" && end.at < to,
    );
    return wasServed ? [] : { fromMs: from / 1_000, durationMs: (to - from) / 1_000, why };
  });
}

function cutsOf({ injected, events }: Evidence): readonly Cut[] {
  return injected.flatMap(({ step, target, at }) => {
    const fault = nameOfStep(step);
    if (!CUTS.includes(fault)) return [];
    // A target reads like "a" or "a (alink, mgmt)".
    const [on = target, channels] = target.split(" (");
    const hasQuorum = channels?.includes("quorum") ?? true;
    return { fault, on, hasQuorum, from: at, to: healedAt({ fault, target, at }, events) };
  });
}

function apply(event: RunEvent, { states, rights, down, refused }: Cluster): void {
  const host = nameOf(event.source, "host");
  if (event.what === "exit") down.add(event["process"]);
  if (event.what === "started") down.delete(event["process"]);
  if (host === null) return;
  if (event.what === "state") states.set(host, event["derived"]);
  if (event.what === "claim" && event["state"] === "refused") refused.add(host);
  if (event.what === "page") {
    rights.set(host, event["right"]);
    refused.delete(host);
  }
}

function isDown(host: string, { down }: Cluster, cuts: readonly Cut[]): boolean {
  return down.has(host) || cuts.some(({ fault, on }) => fault === "cut-site-power" && on === host);
}

/** Null unless every host has a reason not to serve. */
function causeOf(cluster: Cluster, cuts: readonly Cut[]): string | null {
  const hosts = [...cluster.states.keys()].sort();
  if (hosts.length < 2) return null;
  const alive = hosts.filter((host) => !isDown(host, cluster, cuts));
  if (alive.length === 0) return "both hosts were down";
  if (alive.every((host) => cluster.states.get(host) === "stopped")) {
    return "the lockstep machines differed, and the pair waited for an operator to choose one";
  }
  if (alive.length === hosts.length && cuts.length === 0) return null;
  const reasons = hosts.map((host) => reasonOf(host, cluster, cuts));
  if (reasons.includes(null)) return null;
  return `${reasons.join(" and ")}; serving would risk split brain or data loss`;
}

function reasonOf(host: string, cluster: Cluster, cuts: readonly Cut[]): string | null {
  const { services, sites, states, rights, down, refused } = cluster;
  const [state, right] = [states.get(host), rights.get(host)];
  if (isDown(host, cluster, cuts)) return `host ${host} was down`;
  if (state === "resync-target") return `host ${host} had a stale disk`;
  if (state !== "blocked" && state !== "suspended") return null;
  if (right === "ceded") return `host ${host} was not the pre-elected survivor`;
  if (refused.has(host) && [...rights.values()].includes("sole"))
    return `host ${host} had a stale disk`;
  const isUnreachable = (service: string, index: number): boolean => {
    const names = ["all", host, service, `${host}>${service}/quorum`];
    const separates = ({ fault, on, hasQuorum }: Cut): boolean =>
      fault.includes("-site")
        ? (on === host) !== (on === sites[index])
        : hasQuorum && names.includes(on);
    return down.has(service) || cuts.some(separates);
  };
  const hasNoQuorum = right === "open" && services.length > 0 && services.every(isUnreachable);
  return hasNoQuorum ? `host ${host} could not reach a quorum service` : null;
}

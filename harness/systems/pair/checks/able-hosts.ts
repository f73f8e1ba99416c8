/**
 * Divides a run into periods and finds, for each, the hosts that were able to serve. A host is able
 * if it runs, has a working disk and a current copy, reaches clients and has the right to continue.
 * This follows from the injected faults and from what was persisted, not from whether a host
 * considers itself blocked: a pair that is merely stuck must not excuse itself.
 *
 * liveness.ts requires service in those periods. A `page` event is a host's persisted metadata. Its
 * `right` says what the host may do without its peer: `sole` is standalone, `elected` may continue,
 * and `open` needs a quorum service's grant. A grant's `holder` is the host that won it.
 */

import { byTime } from "../../../check/recovery/gaps.ts";
import { nameOf } from "../../../check/shared/events.ts";
import type { Operation } from "../../../check/shared/operations.ts";
import { RECOVERY_HOST } from "../../../record/dr.ts";
import type { Micros, RunEvent } from "../../../record/types.ts";
import type { Impairment, VmRecord } from "../../../rig/definition.ts";
import { timingOf } from "../../../rig/sites.ts";

export interface Period {
  readonly from: Micros;
  readonly to: Micros;
  /** When a step was last injected or healed. */
  readonly changedAt: Micros;
  readonly faults: readonly Impairment[];
  /** By host: why it could not serve, or null if it could. */
  readonly obstacles: ReadonlyMap<string, string | null>;
}

export const DOWN = "was down";
export const HALTED = "was halted after a mismatch";
/** No service is required of such a host, but its outage is not by design either. */
export const SLOW = "had a slow disk";
/** The same holds for a host whose native guest failed without an injected crash. */
export const GUEST_FAILED = "could not run its guest";
const STALE = "had a stale disk";

const PEERS = [
  ["a", "b"],
  ["b", "a"],
] as const;
export const SWITCH_AT = { a: "s1", b: "s2" } as const;
const RECORD_CHANGES = ["registered", "granted", "overridden"];
const GUEST_FAILURES = ["guest-exited", "guest-not-started"];
const CHANGES = [
  "state",
  "page",
  "vm",
  "exit",
  "started",
  "fault",
  "dr-role",
  ...RECORD_CHANGES,
  "guest-power",
  ...GUEST_FAILURES,
];

class Cluster {
  readonly spec: VmRecord["spec"];
  readonly clientSites: VmRecord["clientSites"];
  readonly states = new Map<string, unknown>();
  readonly pages = new Map<string, RunEvent>();
  /** The last change of each quorum service's record. */
  readonly records = new Map<string, RunEvent>();
  /** The service that registered each generation. */
  readonly registrars = new Map<unknown, string>();
  readonly down = new Set<unknown>();
  /** Hosts that back off after their guest failed. */
  readonly crashed = new Set<string>();
  /** Hosts whose native guest failed by itself, and has not served since. */
  readonly failing = new Set<string>();
  /** The guest has rebooted or powered off by itself, and has not served since. */
  isShutDown = false;
  /** Hosts that started with a block that fails its checksum, and have not been in sync since. */
  readonly torn = new Set<unknown>();
  faults: readonly Impairment[] = [];
  changedAt: Micros = 0;
  /** A host that took the grant under the current faults and then served nothing. */
  blocker: unknown = null;
  /** With a recovery site: the record of the site that was promoted last. */
  promoted?: RunEvent;

  constructor({ spec, clientSites }: VmRecord) {
    this.spec = spec;
    this.clientSites = clientSites;
  }
}

export function periodsOf(record: VmRecord): readonly Period[] {
  const { spec, operations, events, watchedTo } = record;
  if (watchedTo === null) return [];
  const changes = events
    .filter((event) => (CHANGES.includes(event.what) || isTorn(event)) && event.at <= watchedTo)
    .sort((left, right) => left.at - right.at);
  const impairments = record.impairments();
  const cluster = new Cluster(record);
  // A host cannot know of a fault that came just before its claim.
  const noticeUs = 1_000 * (timingOf(spec).silence * 0.75);
  const sentDuring = byTime(operations, ({ invokedAt }) => invokedAt);
  const steps = changes.filter(({ what }) => what === "fault");
  return changes.map((event, index) => {
    const { at } = event;
    apply(event, cluster);
    if (event.what === "granted" && at - cluster.changedAt >= noticeUs) {
      const next = steps.find((later) => later.at > at)?.at ?? watchedTo;
      if (!wasServed(sentDuring(at, next), at, next)) cluster.blocker = event["holder"];
    }
    const faults = impairments.filter(({ from, to }) => from <= at && at < to);
    cluster.faults = faults;
    const obstacles = new Map(PEERS.map(([host, peer]) => [host, obstacleOf(host, peer, cluster)]));
    applySiteRoles(obstacles, cluster);
    const to = changes[index + 1]?.at ?? watchedTo;
    return { from: at, to, changedAt: cluster.changedAt, faults, obstacles };
  });
}

export function wasServed(operations: readonly Operation[], from: Micros, to: Micros): boolean {
  return operations.some(
    ({ invokedAt, end }) => invokedAt > from && end.kind === "ok" && end.at < to,
  );
}

function apply(event: RunEvent, cluster: Cluster): void {
  const { what, source } = event;
  const host = nameOf(source, "host");
  const service = nameOf(source, "quorum");
  if (what === "fault") {
    cluster.changedAt = event.at;
    cluster.blocker = null;
  }
  const isOwner = what === "dr-role" && event["role"] !== "replica";
  if (isOwner && Number(event["epoch"]) >= Number(cluster.promoted?.["epoch"] ?? 0))
    cluster.promoted = event;
  if (what === "started") cluster.down.delete(event["process"]);
  if (what === "exit") {
    cluster.down.add(event["process"]);
    cluster.torn.delete(event["process"]);
    if (cluster.spec.confirmAfterRestart) cluster.records.delete(String(event["process"]));
  }
  if (service !== null && RECORD_CHANGES.includes(what)) cluster.records.set(service, event);
  if (service !== null && what === "registered") cluster.registrars.set(event["gen"], service);
  if (host !== null) applyToHost(host, event, cluster);
}

function isTorn(event: RunEvent): boolean {
  return event.what === "alert" && event["code"] === "torn-block";
}

function applyToHost(host: string, event: RunEvent, cluster: Cluster): void {
  const { states, pages, crashed, failing, torn } = cluster;
  if (GUEST_FAILURES.includes(event.what)) failing.add(host);
  if (event.what === "vm" && event.state === "announced") failing.delete(host);
  if (event.what === "guest-power") cluster.isShutDown = event.state !== "on";
  if (event.what === "vm" && event.state === "booting") cluster.isShutDown = false;
  if (isTorn(event)) torn.add(host);
  if (event["derived"] === "duplex" || event["derived"] === "pre-elected") torn.delete(host);
  if (event.what === "state") states.set(host, event["derived"]);
  if (event.what === "page") pages.set(host, event);
  if (event.what === "vm" && event.state === "trapped") crashed.add(host);
  if (event["derived"] === "duplex" || event["state"] === "ready") crashed.delete(host);
}

/** Only the promoted site has to serve. The other one waits for an operator. */
function applySiteRoles(obstacles: Map<string, string | null>, cluster: Cluster): void {
  const { promoted, clientSites } = cluster;
  const isReleased = promoted?.["role"] === "released";
  if (!isReleased && promoted?.["site"] !== "recovery") return;
  for (const [host] of PEERS) obstacles.set(host, "was not at an active site");
  if (isReleased) return;
  const lans = clientSites.map((site) => `${RECOVERY_HOST}>${SWITCH_AT[site]}/lan`);
  const isAble = works(RECOVERY_HOST, cluster) && lans.some((lan) => works(lan, cluster));
  obstacles.set(RECOVERY_HOST, isAble ? null : "was down or unreachable");
}

function faultOn(part: string, { faults }: Cluster): Impairment | undefined {
  return faults.find(({ parts }) => parts.includes(part));
}

function works(part: string, cluster: Cluster): boolean {
  return !cluster.down.has(part) && faultOn(part, cluster) === undefined;
}

export const NO_CLIENTS = "could not reach its clients";

function obstacleOf(host: string, peer: string, cluster: Cluster): string | null {
  const hasClients = cluster.clientSites.some((site) =>
    works(`${host}>${SWITCH_AT[site]}/lan`, cluster),
  );
  const defect = defectOf(host, cluster);
  if (defect !== null && defect !== SLOW) return defect;
  return missingRightOf(host, peer, cluster) ?? (hasClients ? defect : NO_CLIENTS);
}

function defectOf(host: string, cluster: Cluster): string | null {
  const faults = cluster.faults.filter(({ parts }) => parts.includes(host));
  const fault = faults.find(({ isTolerable }) => !isTolerable);
  const state = cluster.states.get(host);
  const copy = cluster.pages.get(host)?.["copy"];
  if (cluster.down.has(host) || fault?.isPowerLoss === true) return DOWN;
  if (state === "stopped") return HALTED;
  if (state === "split-brain") return "was in a split brain";
  if (fault !== undefined) return `was impaired by ${fault.fault}`;
  if (cluster.isShutDown) return "had a guest that shut itself down";
  if (cluster.crashed.has(host) && cluster.failing.has(host)) return GUEST_FAILED;
  if (cluster.crashed.has(host)) return "was backing off after a guest crash";
  if (copy !== "in-sync" && copy !== "ahead") return STALE;
  return faults.length > 0 && cluster.pages.get(host)?.["right"] !== "sole" ? SLOW : null;
}

function missingRightOf(host: string, peer: string, cluster: Cluster): string | null {
  const { pages, blocker, spec } = cluster;
  const right = pages.get(host)?.["right"];
  if (pages.get(peer)?.["right"] === "sole" && blocker !== peer) {
    return right === "sole" ? "was in a split brain" : STALE;
  }
  if (right === "sole") return null;
  // Two healthy hosts that reach each other need no quorum service.
  const isLinked = works("a>b/alink0", cluster) || works("a>b/alink1", cluster);
  if (isLinked && defectOf(peer, cluster) === null) return null;
  if (cluster.torn.has(host)) return "needed its peer to verify a damaged block";
  if (right === "elected") return null;
  if (right === "open" && spec.quorum !== "none") return missingGrantOf(host, cluster);
  const mayContinue = right === "open" && spec.peerLoss === "continue";
  return mayContinue ? null : "was not the pre-elected survivor";
}

function missingGrantOf(host: string, cluster: Cluster): string | null {
  const gen = cluster.pages.get(host)?.["gen"];
  const service = cluster.registrars.get(gen);
  if (service === undefined) return "was not the pre-elected survivor";
  if (!works(service, cluster) || !works(`${host}>${service}/quorum`, cluster)) {
    return "could not reach a quorum service";
  }
  const record = cluster.records.get(service);
  if (record === undefined) return "was waiting for a restarted quorum service to be confirmed";
  const { holder } = record;
  if (holder === null) return record["gen"] === gen ? null : STALE;
  return holder === host || holder === cluster.blocker ? null : "had lost the quorum grant";
}

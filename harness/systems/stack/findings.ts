/** What a stack adds to a verdict: whether its traffic passed the proxies, and what is unchecked. */

import type { ContainerBed } from "../../bed/containers/bed.ts";
import { faultsOf } from "../../check/events.ts";
import { leadersIn } from "../../check/leaders.ts";
import { phaseStart } from "../../check/operations.ts";
import { overloadIn } from "../../check/recovery/overload.ts";
import { commonestFirst } from "../../check/stats.ts";
import { counted } from "../../check/wording.ts";
import type { Flow, Traffic } from "../../record/event-fields.ts";
import { eventsNamed } from "../../record/events.ts";
import {
  ABORTED,
  type Call,
  type CheckResult,
  type HistoryLine,
  type Micros,
  type RunEvent,
} from "../../record/types.ts";
import type { SystemFindings, SystemRecord } from "../../rig/definition.ts";
import { CLIENT_NODES, JOB_HINT, type Stack } from "./file/stack.ts";
import { operationsOfStack } from "./setup/options.ts";
import { checkStability } from "./stability.ts";

const SIGKILL_NOTE =
  "A kill is not a power loss: data that a service wrote but did not sync survives.";

/** Volumes that several nodes can write, as `app and db`. */
function sharersOf({ nodes }: Stack): readonly string[] {
  const mounts = nodes.flatMap(({ name, isJob, config }) =>
    config.volumes.flatMap(({ type, source, read_only: isReadOnly }) =>
      type === "volume" && source !== undefined && !isJob && !isReadOnly ? { name, source } : [],
    ),
  );
  const groups = mounts.map(({ source }) => [
    ...new Set(mounts.flatMap((it) => (it.source === source ? it.name : []))),
  ]);
  return [...new Set(groups.flatMap((names) => (names.length > 1 ? names.join(" and ") : [])))];
}

/** Records the holders' counters, and what only the running stack knows. */
export async function reportFindings(
  bed: ContainerBed,
  stack: Stack,
  doubts: readonly string[],
): Promise<void> {
  const { network, links, containers } = bed;
  const { proxied, direct, blocked } = await network.traffic([...links.everDelayed]);
  const unchecked = containers.all.flatMap(({ node, check, isFinished }) =>
    check === null && !isFinished ? node.name : [],
  );
  const listed = (names: readonly string[], say: (list: string) => string): readonly string[] =>
    names.length === 0 ? [] : [say([...new Set(names)].join(", "))];
  const ended = containers.exits.flatMap(({ process, status }) =>
    status === 0 && !bed.ended.stopped.has(process) ? process : [],
  );
  const hasPolicy = (node: string): boolean => containers.of(node).isRestarted;
  const withoutPolicy = [...bed.ended.crashed].filter((node) => !hasPolicy(node));
  const warnings = [
    ...doubts,
    ...listed(containers.stoppedLate, (it) => `${it} outlasted the grace period and was killed`),
    ...listed(
      containers.imitated,
      (it) => `Docker allowed no real crash of ${it}, so Faultline killed and started it`,
    ),
    ...listed(ended, (it) => `exited with status 0 after a fault: ${it}. ${JOB_HINT}`),
    ...listed(containers.crashes, (it) => `crashed, and restarted by Docker: ${it}`),
    ...listed(
      containers.resumedLate,
      (it) => `Docker was slow to resume ${it}, which adds downtime`,
    ),
    ...sharersOf(stack).map((names) => `${names} share a volume, which no fault cuts or delays`),
  ];
  const notes = [
    ...listed(withoutPolicy, (it) => `No restart policy, so Docker would leave it down: ${it}.`),
    ...listed(
      [...bed.ended.killed].filter(hasPolicy),
      (it) => `The restart policy of ${it} acts on crash-host, but not on this kill.`,
    ),
    ...listed(unchecked, (it) => `Without a health check, and so counted as ready: ${it}.`),
    ...listed(containers.finished, (it) => `Completed before any fault, and not tested: ${it}.`),
    ...listed(blocked, (it) => `Connections to the outside were blocked for ${it}.`),
    ...(links.everDelayed.size === 0 ? [] : ["TCP handshakes were not delayed."]),
    ...(containers.exits.length === 0 ? [] : [SIGKILL_NOTE]),
  ];
  const leaks = [...links.leaks].map((id) => `packets passed the cut of ${id}`);
  bed.report("stack", {
    name: stack.name,
    proxied,
    direct: [...leaks, ...direct],
    warnings,
    notes,
    hits: [...bed.hits],
    withoutPolicy,
  });
}

/** A bypass is no fault of the system. It makes the run `unknown`. */
function checkProxied(events: readonly RunEvent[]): CheckResult {
  const name = "proxied";
  const { proxied = 0, direct = [] } = eventsNamed(events, "stack").at(-1) ?? {};
  if (direct.length > 0)
    return { name, verdict: "unknown", why: `traffic bypassed the proxies: ${direct.join(", ")}` };
  if (proxied === 0) return { name, verdict: "unknown", why: "no connection passed a proxy" };
  return { name, verdict: "pass", why: `${counted(proxied, "connection")}, none bypassed a proxy` };
}

export function findingsOf({ spec, events, lines }: SystemRecord): SystemFindings {
  const reported = eventsNamed(events, "stack").at(-1);
  const { name, warnings = [], notes = [], withoutPolicy = [] } = reported ?? {};
  const exercise = exerciseOf({ events, lines });
  const { changes, warning, hasPeers = false } = leadersIn(events, lines);
  const hasData =
    operationsOfStack(spec).includes("write") ||
    lines.some((line) => line.type === "invoke" && line.role === "probe" && line.f !== "ping");
  const isOwn = lines.some((line) => line.type === "invoke" && "workload" in line);
  const scope = isOwn
    ? "downtime shows only whether the port accepted connections"
    : "only the replies' status was checked, not lost writes or stale reads";
  const all = [
    ...(hasData ? [] : [scope]),
    ...(warning === undefined ? [] : [warning]),
    ...warnings,
  ];
  return {
    ...exercise,
    ...(withoutPolicy.length === 0 ? {} : { withoutPolicy }),
    checks: [checkProxied(events), ...exercise.checks, ...checkStability(events)],
    ...(name === undefined ? {} : { name }),
    ...(hasPeers || eventsNamed(events, "promoted").length === 0
      ? {}
      : { figures: { leaderChanges: changes } }),
    ...(all.length === 0 ? {} : { warnings: all }),
    notes: [...(hasData ? ["Only the workload's own data was checked."] : []), ...notes],
  };
}

/** A scrape or health check that the idle period missed adds a few messages, whatever the load. */
const EXTRA_MESSAGES = { perRequest: 0.2, min: 8, max: 60 };
/** A steady rate varies by less than this. */
const RATE_FACTOR = 1.25;
/** A worker that polls at a fixed rate gets no more messages, but larger ones. */
const SIZE = { factor: 1.5, bytesPerRequest: 4 };
const NO_FLOW = { connections: 0, calls: 0, replies: 0, bytes: 0 };
const CLIENTS: readonly string[] = Object.values(CLIENT_NODES);
/** Fewer failed requests may be chance, such as a keep-alive connection that was just closing. */
const FAILURES_MIN = 4;
const LABELS_MAX = 5;

type Counts = Omit<Flow, "from" | "to">;
const messagesOf = (it: Counts): number => it.connections + it.calls + it.replies;
/** A handshake is a round trip too. */
const roundTripsOf = (it: Counts): number => it.connections + Math.min(it.calls, it.replies);

/** Who called whom before the first fault. */
export function callsOf(traffic: Traffic, requests: number): readonly Call[] {
  const scale = (traffic.toUs - traffic.fromUs) / traffic.idleUs;
  const { perRequest, min, max } = EXTRA_MESSAGES;
  const enough = Math.min(max, Math.max(min, perRequest * requests));
  const calls = traffic.loaded.flatMap((flow) => {
    const { from, to } = flow;
    const idle = traffic.idle.find((it) => it.from === from && it.to === to) ?? NO_FLOW;
    const [messages, usual] = [messagesOf(flow), scale * messagesOf(idle)];
    if (messages + usual === 0) return [];
    const isBusier = messages - usual >= enough && messages >= RATE_FACTOR * usual;
    const usualBytes = (messages * idle.bytes) / messagesOf(idle);
    const isFuller =
      flow.bytes > SIZE.factor * usualBytes &&
      flow.bytes - usualBytes >= SIZE.bytesPerRequest * requests;
    const hasRisen = isBusier || isFuller || (CLIENTS.includes(from) && messages > 0);
    // A batch is a few large messages. It counts in one direction only, unlike a scrape of metrics.
    const isBatch = usual === 0 && flow.bytes >= SIZE.bytesPerRequest * Math.max(1, requests);
    const added = Math.max(0, roundTripsOf(flow) - scale * roundTripsOf(idle));
    const roundTrips = Number((added / Math.max(1, requests)).toFixed(2));
    return { from, to, hasRisen, isBatch, roundTrips };
  });
  // A worker or replica calls the server that feeds it, so dependence follows links both ways.
  const reached = new Set(CLIENTS);
  for (const node of reached)
    for (const { from, to, hasRisen, isBatch } of calls)
      if (from === node ? hasRisen || isBatch : hasRisen && to === node) reached.add(from).add(to);
  return calls.map(({ hasRisen, isBatch, roundTrips, ...ends }) => {
    const isExercised = (hasRisen || isBatch) && reached.has(ends.from);
    return { ...ends, isExercised, roundTrips: isExercised ? roundTrips : 0 };
  });
}

interface Failure {
  readonly at: Micros;
  readonly label: string;
}

/** The requests that failed before the final reads. */
function failuresIn(lines: readonly HistoryLine[]): readonly Failure[] {
  const end = phaseStart(lines, "final-reads") ?? Number.POSITIVE_INFINITY;
  const sent = new Set(
    lines.flatMap((it) => (it.type === "invoke" && it.role !== "readback" ? it.op : [])),
  );
  return lines.flatMap((line) => {
    if (!("error" in line) || !sent.has(line.op) || line.at >= end) return [];
    const { at, error } = line;
    return error.startsWith(ABORTED) || error === "CLOSED" ? [] : { at, label: labelOf(error) };
  });
}

function labelOf(error: string): string {
  const [, status] = /\bstatus (\d{3})\b/.exec(error) ?? [];
  if (status !== undefined) return status;
  if (/TIMEOUT|ETIMEDOUT/.test(error)) return "timeout";
  if (/ECONNREFUSED|NO_CONNECTION/.test(error)) return "refused";
  if (/ECONNRESET|EPIPE|RESET|hang up|fetch failed/.test(error)) return "reset";
  return /^[A-Z\d_]{3,12}\b/.exec(error)?.[0] ?? "other";
}

/** The commonest first. */
function tally(failures: readonly Failure[]): NonNullable<SystemFindings["failures"]> {
  const counts = commonestFirst(failures.map(({ label }) => label));
  const all = counts.map(([status, count]) => ({ status, count }));
  const kept = all.filter(({ status }) => status !== "other").slice(0, LABELS_MAX);
  const count = kept.reduce((left, it) => left - it.count, failures.length);
  return count === 0 ? kept : [...kept, { status: "other", count }];
}

type Exercise = Pick<SystemFindings, "checks" | "calls" | "failures" | "notExercised">;

/**
 * Decides what the requests depend on, by comparing each link's traffic under load with its traffic
 * in the idle stack. See docs/internals/compose-stacks.md.
 * Records of earlier releases have no traffic, and so get no check.
 */
export function exerciseOf({ events, lines }: Pick<SystemRecord, "events" | "lines">): Exercise {
  const [traffic] = eventsNamed(events, "traffic") as readonly unknown[] as Traffic[];
  if (traffic === undefined) return { checks: [] };
  const requests = lines.filter(
    (it) => it.type === "invoke" && it.at >= traffic.fromUs && it.at <= traffic.toUs,
  ).length;
  const calls = callsOf(traffic, requests);
  const faults = faultsOf(events);
  const [first] = faults;
  if (first === undefined) return { checks: [], calls };
  const used = calls.filter(({ isExercised }) => isExercised);
  const isUsed = (ends: readonly string[]): boolean =>
    used.some(({ from, to }) => ends.every((end) => end === from || end === to));
  const { hits = [] } = eventsNamed(events, "stack").at(-1) ?? {};
  const untilOf = (index: number): Micros => faults[index + 1]?.at ?? Number.POSITIVE_INFINITY;
  const during = (it: { at: Micros }, index: number): boolean =>
    it.at >= (faults[index]?.at ?? 0) && it.at < untilOf(index);
  const failures = failuresIn(lines);
  const byTraffic = faults.filter((_, index) =>
    hits.some((hit) => during(hit, index) && hit.parts.some(isUsed)),
  );
  // Failed requests prove a dependence that no link shows, unless they may have another cause.
  const calmAt = phaseStart(lines, "calm") ?? 0;
  const wasCalm = !failures.some(({ at }) => at >= calmAt && at < first.at);
  const isTelling = wasCalm && overloadIn(lines, [], null) === null;
  const byEffect = faults.filter(
    (_, index) => isTelling && failures.filter((it) => during(it, index)).length >= FAILURES_MIN,
  );
  const exercised = byTraffic.length > 0 ? byTraffic : byEffect;
  const named = (list: typeof faults): string[] => [
    ...new Set(list.map(({ fault, target }) => `${fault} of ${target}`)),
  ];
  const idle = named(faults).filter((it) => !named(exercised).includes(it));
  const isEmpty = exercised.length === 0;
  const why = isEmpty
    ? `not exercised: no request depended on what was hit by ${idle.join(", ")}`
    : `requests depended on ${exercised.length} of ${faults.length} faults' targets`;
  return {
    checks: [{ name: "exercised", verdict: isEmpty ? "unknown" : "pass", why }],
    calls,
    failures: tally(failures.filter(({ at }) => at >= first.at)),
    ...(idle.length === 0 ? {} : { notExercised: idle }),
  };
}

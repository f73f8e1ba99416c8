/**
 * Decides whether any request depended on what a fault hit in a stack (the services of a compose
 * file). It compares each link's traffic under load with its traffic while the stack was idle. A
 * fault on which nothing depended proves nothing, so its run is `unknown` ("not exercised").
 * findings.ts calls `exerciseOf`. See docs/reference/compose-files.md.
 */

import { failuresIn, tally } from "../../check/clients/failures.ts";
import { overloadIn } from "../../check/recovery/overload.ts";
import { faultsOf } from "../../check/shared/events.ts";
import { phaseStart } from "../../check/shared/operations.ts";
import { CLIENT_NODES } from "../../docker/file/stack.ts";
import { eventsNamed } from "../../record/events.ts";
import type { Flow, Traffic } from "../../record/traffic.ts";
import type { Call, Micros } from "../../record/types.ts";
import type { SystemFindings, SystemRecord } from "../../rig/definition.ts";

/**
 * A link counts as busier under load if it carries `perRequest` extra messages for each request.
 * That threshold is clamped to `min` and `max` messages in total. A scrape or health check that the
 * idle period missed adds a few messages, whatever the load.
 */
const EXTRA_MESSAGES = { perRequest: 0.2, min: 8, max: 60 };
/** A steady rate varies by less than this factor. */
const RATE_FACTOR = 1.25;
/**
 * A worker that polls at a fixed rate gets no more messages under load, but larger ones. They must
 * grow by `factor`, and by at least a short id for each request.
 */
const SIZE = { factor: 1.5, bytesPerRequest: 4 };
const NO_FLOW = { connections: 0, calls: 0, replies: 0, bytes: 0 };
const CLIENTS: readonly string[] = Object.values(CLIENT_NODES);
/** Fewer failed requests may be chance, such as a keep-alive connection that was just closing. */
const FAILURES_MIN = 4;

type Counts = Omit<Flow, "from" | "to">;
const messagesOf = (counts: Counts): number => counts.connections + counts.calls + counts.replies;
/** A handshake is a round trip too. */
const roundTripsOf = (counts: Counts): number =>
  counts.connections + Math.min(counts.calls, counts.replies);

/** Which service called which before the first fault, and whether the requests caused that. */
export function callsOf(traffic: Traffic, requests: number): readonly Call[] {
  const scale = (traffic.toUs - traffic.fromUs) / traffic.idleUs;
  const { perRequest, min, max } = EXTRA_MESSAGES;
  const enough = Math.min(max, Math.max(min, perRequest * requests));
  const calls = traffic.loaded.flatMap((flow) => {
    const { from, to } = flow;
    const idle = traffic.idle.find((link) => link.from === from && link.to === to) ?? NO_FLOW;
    const messages = messagesOf(flow);
    const usual = scale * messagesOf(idle);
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

type Exercise = Pick<SystemFindings, "checks" | "calls" | "failures" | "notExercised">;

/** A record without traffic gets no check. */
export function exerciseOf({ events, lines }: Pick<SystemRecord, "events" | "lines">): Exercise {
  const [traffic] = eventsNamed(events, "traffic") as readonly unknown[] as Traffic[];
  if (traffic === undefined) return { checks: [] };
  const requests = lines.filter(
    (line) => line.type === "invoke" && line.at >= traffic.fromUs && line.at <= traffic.toUs,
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
  const during = ({ at }: { at: Micros }, index: number): boolean =>
    at >= (faults[index]?.at ?? 0) && at < untilOf(index);
  const failures = failuresIn(lines);
  const byTraffic = faults.filter((_, index) =>
    hits.some((hit) => during(hit, index) && hit.parts.some(isUsed)),
  );
  // Failed requests prove a dependence that no link shows, unless they may have another cause.
  const calmAt = phaseStart(lines, "calm") ?? 0;
  const wasCalm = !failures.some(({ at }) => at >= calmAt && at < first.at);
  const isTelling = wasCalm && overloadIn(lines, [], null) === null;
  const byEffect = faults.filter(
    (_, index) =>
      isTelling && failures.filter((failure) => during(failure, index)).length >= FAILURES_MIN,
  );
  const exercised = byTraffic.length > 0 ? byTraffic : byEffect;
  const named = (list: typeof faults): string[] => [
    ...new Set(list.map(({ fault, target }) => `${fault} of ${target}`)),
  ];
  const idle = named(faults).filter((name) => !named(exercised).includes(name));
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

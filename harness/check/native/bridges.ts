/**
 * Measures what a bridge costs the clients of each site. On a bridge, the standby carries the
 * clients of an active host that has lost its network, so requests also cross the A-links.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { median } from "../shared/stats.ts";

type Span = readonly [from: Micros, to: Micros];

/** A history names a client's site by its switch. */
const SWITCH_OF_SITE = { a: "s1", b: "s2" } as const;

/** One sentence for each site whose probe was served over a bridge. */
export function describeBridges(
  events: readonly RunEvent[],
  operations: readonly AnyOperation[],
  baselineAt: Micros,
): readonly string[] {
  const faultAt = eventsNamed(events, "fault").at(0)?.at ?? baselineAt;
  return Object.entries(SWITCH_OF_SITE).flatMap(([site, name]) => {
    const probes = operations.filter(
      (one) => one.role === "probe" && (one.site ?? SWITCH_OF_SITE.a) === name,
    );
    const bridgedMs = medianMs(
      probes,
      bridgedSpans(events.filter((event) => event.source === `switch ${name}`)),
    );
    const directMs = medianMs(probes, [[baselineAt, faultAt]]);
    if (bridgedMs === null || directMs === null) return [];
    return `While the other host carried the clients of site ${site} over the A-links, their median latency was ${bridgedMs.toFixed(1)} ms, against ${directMs.toFixed(1)} ms before the fault.`;
  });
}

/** @param events those of one switch */
function bridgedSpans(events: readonly RunEvent[]): readonly Span[] {
  const changes = events.filter(({ what }) =>
    ["way", "unfollowed", "sessions-reset"].includes(what),
  );
  return changes.flatMap((event, index): readonly Span[] =>
    event["via"] === "bridge"
      ? [[event.at, changes[index + 1]?.at ?? Number.POSITIVE_INFINITY]]
      : [],
  );
}

function medianMs(probes: readonly AnyOperation[], spans: readonly Span[]): number | null {
  const latencies = probes.flatMap(({ invokedAt, end }) => {
    const isInside =
      end.kind === "ok" && spans.some(([from, to]) => invokedAt >= from && end.at <= to);
    return isInside ? (end.at - invokedAt) / 1_000 : [];
  });
  return median(latencies);
}

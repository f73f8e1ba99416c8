/** Sorts the probe's operations by site, and finds the gaps between their acknowledgements. */
import { eventsNamed } from "../../record/events.ts";
import type { HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { type Operation, phaseStart } from "../operations.ts";
import type { Gap } from "./gaps.ts";
import type { LatencyRecord } from "./latency.ts";
import { outside, type Pause, pausesIn, pausesOf, withoutHeld } from "./pauses.ts";
import { givenUpAt, timedWritesOf, type Waits, waitsOf } from "./probe-waits.ts";

/** A gap counts as an outage above this multiple of the longest baseline gap. */
export const GAP_FACTOR = 5;

/** The probe of one site. */
export interface SiteProbe extends Pick<LatencyRecord, "sent" | "givenUp"> {
  /** Null where there is only one. */
  readonly site: string | null;
  /** Ascending. */
  readonly acks: readonly Micros[];
  readonly waits: Waits;
  readonly pauses: readonly Pause[];
  /** The longest baseline gap between acknowledgements; at least the probe period. */
  readonly baselineLongest: Micros;
}

/** At least one, in the order of their sites. */
export function probesOf(
  lines: readonly HistoryLine[],
  probing: readonly Operation[],
  events: readonly RunEvent[],
  period: Micros,
): readonly SiteProbe[] {
  const sites = [...new Set(probing.map(({ site }) => site))];
  sites.sort((left, right) => ((left ?? "") < (right ?? "") ? -1 : 1));
  const record = { baseline: baselineOf(lines), givenUp: givenUpAt(lines) };
  const changes = eventsNamed(events, "fault").map(({ at }) => at);
  return (sites.length === 0 ? [null] : sites).map((site) => {
    const all = probing.filter((operation) => operation.site === site);
    const acks = all
      .flatMap(({ end }) => (end.kind === "ok" ? end.at : []))
      .sort((left, right) => left - right);
    const baselineLongest = Math.max(longestBaselineGap(acks, lines), period);
    const pauses = pausesOf(pausesIn(events), all, changes, GAP_FACTOR * baselineLongest);
    const sent = pauses.length === 0 ? all : withoutHeld(all, record.givenUp, pauses);
    const waits = waitsOf(timedWritesOf(sent, record.givenUp), record.baseline);
    return { site, sent, givenUp: record.givenUp, acks, waits, pauses, baselineLongest };
  });
}

/**
 * Divides the whole measurement at the acknowledgements, and leaves out only pauses. It ends at
 * convergence or with the probe's timetable; the `open` gap lasts until then, and `nextAck` is
 * the first acknowledgement after it. `keepsFailing` shows an outage by its failed writes, since
 * the long baseline gaps of a cold service would excuse its length.
 */
export function gapsOf(
  { sent, givenUp, acks, pauses }: SiteProbe,
  firstFault: Micros,
  convergedAt: Micros | null,
): {
  readonly closed: readonly Gap[];
  readonly open: Gap;
  readonly nextAck: Micros;
  readonly keepsFailing: boolean;
} {
  const start = Math.min(firstFault, sent[0]?.invokedAt ?? firstFault);
  const lastSent = sent.reduce((last, { invokedAt }) => Math.max(last, invokedAt), 0);
  // At a low rate, the reply that shows the recovery can come after the last slot.
  const lastSeen = Math.max(lastSent, convergedAt === null ? 0 : (acks.at(-1) ?? 0));
  const until = Math.min(convergedAt ?? lastSent, lastSeen);
  const inside = acks.filter((ack) => ack <= until);
  const closed = inside.map((to, index) => ({ from: inside[index - 1] ?? start, to }));
  const open = { from: inside.at(-1) ?? start, to: until };
  const pieces = [...closed, open].flatMap((gap) => outside(gap, pauses));
  const failed = sent.filter(({ op, invokedAt, end }) => {
    if (invokedAt < open.from || end.kind === "ok") return false;
    return (end.kind === "fail" ? end.at : (givenUp.get(op) ?? Infinity)) <= until;
  });
  return {
    keepsFailing: inside.length === acks.length && failed.length > GAP_FACTOR,
    closed: pieces.slice(0, -1),
    open: pieces.at(-1) ?? open,
    nextAck: acks[inside.length] ?? Number.POSITIVE_INFINITY,
  };
}

export function baselineOf(lines: readonly HistoryLine[]): Gap {
  const from = phaseStart(lines, "calm") ?? 0;
  return { from, to: phaseStart(lines, "fault") ?? from };
}

function longestBaselineGap(acks: readonly Micros[], lines: readonly HistoryLine[]): number {
  const { from, to } = baselineOf(lines);
  const baseline = acks.filter((ack) => ack >= from && ack < to);
  return baseline.reduce(
    (longest, ack, index) => Math.max(longest, ack - (baseline[index - 1] ?? ack)),
    0,
  );
}

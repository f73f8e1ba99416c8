/** Sorts the probe's operations by site, and finds the gaps and waits that follow each fault. */
import { eventsNamed } from "../../record/events.ts";
import type { HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import { type Operation, phaseStart } from "../shared/operations.ts";
import type { Boot } from "./boots.ts";
import {
  bySpan,
  byTime,
  type During,
  type FaultWindow,
  type Gap,
  gapsIn,
  paceAt,
  windowOf,
} from "./gaps.ts";
import type { LatencyRecord } from "./latency.ts";
import {
  isFlushHold,
  outside,
  type Pause,
  pausesIn,
  pausesOf,
  readPausesOf,
  withoutHeld,
  withoutHolds,
} from "./pauses.ts";
import { givenUpAt, openWait, timedWritesOf, type Waits, waitsOf } from "./probe-waits.ts";

/** A gap counts as an outage above this multiple of the longest baseline gap. */
export const GAP_FACTOR = 5;

/** The probe of one site. */
export interface SiteProbe extends Pick<LatencyRecord, "sent" | "givenUp"> {
  /** Null where there is only one. */
  readonly site: string | null;
  /** Ascending, without late replies. */
  readonly acks: readonly Micros[];
  /** The acknowledgements that arrived while the guest booted. */
  readonly duringBoots: readonly { readonly at: Micros; readonly boot: Boot }[];
  readonly waits: Waits;
  readonly pauses: readonly Pause[];
  /** When a host held a flush for an aimed fault. */
  readonly holds: readonly Gap[];
  /** The longest baseline gap between acknowledgements; at least the probe period. */
  readonly baselineLongest: Micros;
}

/**
 * At least one, in the order of their sites.
 * @param boots those in which nothing else could answer the probe
 */
export function probesOf(
  lines: readonly HistoryLine[],
  operations: readonly Operation[],
  events: readonly RunEvent[],
  period: Micros,
  boots: readonly Boot[],
): readonly SiteProbe[] {
  const probing = operations.filter(({ role }) => role === "probe");
  const sites = [...new Set(probing.map(({ site }) => site))];
  sites.sort((left, right) => ((left ?? "") < (right ?? "") ? -1 : 1));
  const record = { baseline: baselineOf(lines), givenUp: givenUpAt(lines) };
  // The pause of an aimed fault ends with the injecting call, whose confirmation may come late.
  const changes = [
    ...eventsNamed(events, "fault").map(({ at }) => at),
    ...faultsOf(events).map(({ at }) => at),
  ].sort((left, right) => left - right);
  const holds = pausesIn(events.filter(isFlushHold));
  const stops = pausesIn(events.filter((event) => !isFlushHold(event)));
  const reads = readPausesOf(operations, record.givenUp, changes);
  return (sites.length === 0 ? [null] : sites).map((site) => {
    const all = probing.filter((operation) => operation.site === site);
    const acks = all
      .flatMap(({ end }) => (end.kind === "ok" ? end.at : []))
      .sort((left, right) => left - right);
    const baselineLongest = Math.max(longestBaselineGap(acks, lines), period);
    const pauses = [...pausesOf(stops, all, changes, GAP_FACTOR * baselineLongest), ...reads];
    pauses.sort((left, right) => left.from - right.from);
    const sent = pauses.length === 0 ? all : withoutHeld(all, record.givenUp, pauses);
    const waits = waitsOf(timedWritesOf(sent, record.givenUp), record.baseline, period);
    const replies = againstBoots(all, acks, boots, waits.usualUs + waits.baselineLongest);
    return {
      site,
      sent,
      givenUp: record.givenUp,
      ...replies,
      waits,
      pauses,
      holds,
      baselineLongest,
    };
  });
}

/**
 * An overdue reply to a write from before a boot shows no service in that boot: it waited behind a
 * cut link, or in a frozen host. That changes if newer writes are answered too, as in a split brain.
 */
function againstBoots(
  sent: readonly Operation[],
  acks: readonly Micros[],
  boots: readonly Boot[],
  slowestUs: Micros,
): Pick<SiteProbe, "acks" | "duringBoots"> {
  const served = sent.flatMap(({ invokedAt, end }) =>
    end.kind === "ok" ? { invokedAt, at: end.at } : [],
  );
  const during = byTime(served, ({ at }) => at);
  const late = new Set<Micros>();
  const duringBoots = boots.flatMap((boot) => {
    const replies = during(boot.from, boot.to);
    if (replies.every(({ invokedAt }) => invokedAt < boot.from))
      for (const { invokedAt, at } of replies) if (at - invokedAt > slowestUs) late.add(at);
    return replies.map(({ at }) => ({ at, boot }));
  });
  return { acks: acks.filter((at) => !late.has(at)), duringBoots };
}

/**
 * Divides the whole measurement at the acknowledgements, and leaves out only pauses. It ends at
 * convergence or with the probe's timetable; the `open` gap lasts until then, and `nextAck` is
 * the first acknowledgement after it. `keepsFailing` shows an outage by its failed writes, since
 * the long baseline gaps of a cold service would excuse its length.
 */
function gapsOf(
  { sent, givenUp, acks, pauses, holds }: SiteProbe,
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
  const pieces = [...closed, open]
    .flatMap((gap) => outside(gap, pauses))
    .map((gap) => withoutHolds(gap, holds));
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

/** What one probe saw in the window of one fault. */
export interface Probed {
  readonly gaps: readonly Gap[];
  /** This fault's part of the gap that no acknowledgement ended. */
  readonly open: Gap | null;
  readonly window: FaultWindow;
  readonly waits: readonly Gap[];
  readonly openWaitUs: number;
  /** The open gap is one of the pauses between the bursts of a slow service. */
  readonly isInPace: boolean;
  readonly keepsFailing: boolean;
  readonly baselineLongest: number;
  readonly baselineWait: number;
  readonly sent: During<Operation>;
  readonly duringBoots: SiteProbe["duringBoots"];
  readonly linkDelayUs: Micros;
}

export function observerOf(
  probe: SiteProbe,
  firstFault: Micros,
  {
    convergedAt,
    areSeparate,
  }: { readonly convergedAt: Micros | null; readonly areSeparate?: boolean },
): (at: Micros, next: Micros) => Probed {
  const { waits, baselineLongest } = probe;
  const { closed, open, nextAck, keepsFailing } = gapsOf(probe, firstFault, convergedAt);
  const gapsDuring = bySpan(closed);
  const waitsDuring = bySpan(waits.spans);
  const sent = byTime(probe.sent, ({ invokedAt }) => invokedAt);
  const noise = GAP_FACTOR * Math.max(baselineLongest, waits.baselineLongest);
  return (at, next) => {
    const gaps = gapsDuring(at, next);
    const spans = waitsDuring(Math.min(at, open.to), next);
    const pace = paceAt(gaps, at, Math.min(next, open.to));
    const shared = windowOf(at, next, noise + pace, open.to);
    const window = areSeparate && Number.isFinite(next) ? { ...shared, before: at } : shared;
    // The reply after the measurement shows whether the service kept its pace.
    const isInPace = nextAck - open.from <= noise + pace && pace > noise;
    return {
      gaps: gapsIn(gaps, window),
      open: gapsIn([open], window)[0] ?? null,
      waits: gapsIn(spans, window),
      openWaitUs: openWait({ ...waits, spans }, window, isInPace ? noise + pace : noise, isInPace),
      isInPace,
      keepsFailing,
      window,
      baselineLongest,
      baselineWait: waits.baselineLongest,
      sent,
      duringBoots: probe.duringBoots,
      linkDelayUs: waits.fastestUs,
    };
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

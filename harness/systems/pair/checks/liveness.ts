/**
 * The check `liveness`: while a host is able to serve, writes must resume within a bound, with the
 * faults still active. An outage that ends only because the harness heals a fault fails it.
 *
 * able-hosts.ts decides when each host of the pair was able to serve. The time that a native guest
 * or its application takes does not count (check/timeline/guest-time.ts).
 */

import { bySpan, byTime, type Gap } from "../../../check/recovery/gaps.ts";
import { lengthOutside, pausesIn } from "../../../check/recovery/pauses.ts";
import type { Operation } from "../../../check/shared/operations.ts";
import { guestSpansIn } from "../../../check/timeline/guest-time.ts";
import { notJudged, OUTAGE_MIN_US } from "../../../check/verdict.ts";
import { bootMsOf } from "../../../guests/registry.ts";
import type { CheckResult, Micros, Outage } from "../../../record/types.ts";
import type { VmRecord } from "../../../rig/definition.ts";
import { timingOf } from "../../../rig/sites.ts";
import {
  DOWN,
  GUEST_FAILED,
  HALTED,
  NO_CLIENTS,
  type Period,
  SLOW,
  SWITCH_AT,
  wasServed,
} from "./able-hosts.ts";

/** A time in which one host was able to serve and no step was injected or healed. */
interface AbleSpan extends Pick<Period, "from" | "to" | "faults"> {
  readonly host: string;
}

/** Empty for a run without a fault phase or without clients. */
export function checkLiveness(
  record: VmRecord,
  periods: readonly Period[],
): readonly CheckResult[] {
  const { spec, operations } = record;
  if (periods.length === 0 || operations.length === 0) return [];
  const name = "liveness";
  const { stepTimeout } = timingOf(spec);
  const boundMs = 2 * stepTimeout + bootMsOf(spec);
  const writes = timelyWrites(operations, 1_000 * stepTimeout);
  const spans = ableSpansOf(periods);
  if (spans.length === 0) return [notJudged(name, "no host was able to serve after a fault")];
  const ofGuest = guestTimeIn(record, periods);
  const pauses = [...pausesIn(record.events), ...ofGuest].sort(
    (left, right) => left.from - right.from,
  );
  const scope = ofGuest.length === 0 ? "" : ", without the guest's own time";
  const writesDuring = byTime(writes, ({ to }) => to);
  const pausesDuring = bySpan(pauses);
  let longestMs = 0;
  for (const span of spans) {
    const paused = pausesDuring(span.from, span.to);
    const { from, to } = longestGap(span, writesDuring(span.from, span.to), paused);
    const gapMs = Math.round(lengthOutside({ from, to }, paused) / 1_000);
    const faults = [...new Set(span.faults.map(({ fault }) => fault))];
    const limitMs = boundMs + Math.max(0, ...span.faults.map(({ unnoticedMs }) => unnoticedMs));
    if (gapMs > limitMs) {
      const during = faults.length === 0 ? "" : ` during ${faults.join(", ")}`;
      const outage = `no service for ${gapMs} ms from ${Math.round(from / 1_000)} ms${during}`;
      const why = `${outage}, although host ${span.host} was able to serve (limit ${limitMs} ms${scope})`;
      return [{ name, verdict: "fail", why }];
    }
    if (limitMs === boundMs) longestMs = Math.max(longestMs, gapMs);
  }
  const why = `longest outage while a host was able to serve: ${longestMs} ms (limit ${boundMs} ms${scope})`;
  return [{ name, verdict: "pass", why }];
}

/** A guest on an impaired host excuses nothing, since the other host should take over. */
function guestTimeIn(
  { events, hasApplication, clientSites }: VmRecord,
  periods: readonly Period[],
): readonly Gap[] {
  const switches = clientSites.map((site) => SWITCH_AT[site]);
  const during = bySpan(periods);
  return guestSpansIn(events, { hasApplication, switches }).flatMap((span) =>
    during(span.from, span.to)
      .filter(({ obstacles }) => obstacles.get(span.host) === null)
      .map(({ from, to }) => ({ from: Math.max(from, span.from), to: Math.min(to, span.to) }))
      .filter(({ from, to }) => from < to),
  );
}

/** A write that takes longer than a client waits is not service. */
function timelyWrites(operations: readonly Operation[], withinUs: Micros): readonly Gap[] {
  return operations
    .flatMap(({ f, role, invokedAt, end }) =>
      (f === "write" || role === "probe") && end.kind === "ok" && end.at - invokedAt <= withinUs
        ? { from: invokedAt, to: end.at }
        : [],
    )
    .sort((left, right) => left.to - right.to);
}

function ableSpansOf(periods: readonly Period[]): readonly AbleSpan[] {
  const spans: AbleSpan[] = [];
  const since = new Map<string, Micros>();
  for (const [index, { from, to, changedAt, faults, obstacles }] of periods.entries()) {
    const next = periods[index + 1];
    for (const [host, obstacle] of obstacles) {
      if (obstacle !== null || changedAt === 0) continue;
      const start = since.get(host) ?? from;
      since.set(host, start);
      if (next?.changedAt === changedAt && next.obstacles.get(host) === null) continue;
      spans.push({ host, from: start, to, faults });
      since.delete(host);
    }
  }
  return spans;
}

/** From the sending of one successful write to the acknowledgement of the next. */
function longestGap(span: AbleSpan, writes: readonly Gap[], pauses: readonly Gap[]): Gap {
  let { from } = span;
  let longest = { from, to: from };
  for (const next of [...writes.filter(({ to }) => to > span.from && to < span.to), span]) {
    const gap = { from, to: next.to };
    if (lengthOutside(gap, pauses) > lengthOutside(longest, pauses)) longest = gap;
    from = Math.max(from, next.from);
  }
  return longest;
}

/** The times in which the service was unavailable by design: no host was able to serve. */
export function outagesByDesign(
  periods: readonly Period[],
  operations: readonly Operation[],
): readonly Outage[] {
  const causes = periods
    .map((period) => ({ from: period.from, why: causeOf(period) }))
    .filter(({ why }, index, all) => why !== all[index - 1]?.why);
  const endedDuring = byTime(operations, ({ end }) => (end.kind === "ok" ? end.at : 0));
  return causes.flatMap(({ from, why }, index) => {
    const to = causes[index + 1]?.from ?? periods.at(-1)?.to ?? from;
    if (why === null) return [];
    // The active host serves on until its lease ends.
    const ended = endedDuring(from, to);
    const stoppedAt = ended.reduce(
      (last, { end }) =>
        end.kind === "ok" && end.at < (from + to) / 2 ? Math.max(last, end.at) : last,
      from,
    );
    if (to - stoppedAt < OUTAGE_MIN_US || wasServed(ended, stoppedAt, to)) return [];
    return { fromMs: stoppedAt / 1_000, durationMs: (to - stoppedAt) / 1_000, why };
  });
}

/** Null unless every host has a reason not to serve. */
function causeOf({ obstacles, faults }: Period): string | null {
  const reasons = [...obstacles.values()];
  if (reasons.every((reason) => reason === DOWN)) return "both hosts were down";
  if (reasons.every((reason) => reason === DOWN || reason === HALTED)) {
    return "the lockstep machines differed, and the pair waited for an operator to choose one";
  }
  if (reasons.includes(null) || reasons.includes(SLOW) || faults.length === 0) return null;
  if (reasons.includes(GUEST_FAILED)) return null;
  const each = [...obstacles].map(([host, reason]) => `host ${host} ${reason}`);
  const because = reasons.includes(NO_CLIENTS)
    ? "clients fail with their site or its LAN, and clients.sites chooses where they are"
    : "serving would risk split brain or data loss";
  return `${each.join(" and ")}; ${because}`;
}

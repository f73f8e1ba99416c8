/**
 * The check `liveness`: while a host is able to serve, writes must resume within a bound, with the
 * faults still active. An outage that ends only because the harness heals a fault fails it.
 */

import type { Operation } from "../../../harness/check/operations.ts";
import { notJudged } from "../../../harness/check/verdict.ts";
import type { CheckResult, Micros } from "../../../harness/record/types.ts";
import { timingOf } from "../../../harness/rig/sites.ts";
import { bootMsOf } from "../../../harness/systems/vm/guests/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Period } from "./able-hosts.ts";

type Span = Pick<Period, "from" | "to">;

/** A time in which one host was able to serve and no step was injected or healed. */
interface Duty extends Pick<Period, "from" | "to" | "faults"> {
  readonly host: string;
}

/** Empty for a run without a pair or without clients. */
export function checkLiveness(
  { topology }: Pick<Plan, "topology">,
  periods: readonly Period[],
  operations: readonly Operation[],
): readonly CheckResult[] {
  if (periods.length === 0 || operations.length === 0) return [];
  const name = "liveness";
  const { stepTimeout } = timingOf(topology);
  const boundMs = 2 * stepTimeout + bootMsOf(topology);
  const writes = timelyWrites(operations, 1_000 * stepTimeout);
  const duties = dutiesOf(periods);
  if (duties.length === 0) return [notJudged(name, "no host was able to serve after a fault")];
  let longestMs = 0;
  for (const duty of duties) {
    const { from, to } = longestGap(duty, writes);
    const gapMs = Math.round((to - from) / 1_000);
    const faults = [...new Set(duty.faults.map(({ fault }) => fault))];
    const limitMs = boundMs + Math.max(0, ...duty.faults.map(({ unnoticedMs = 0 }) => unnoticedMs));
    if (gapMs > limitMs) {
      const during = faults.length === 0 ? "" : ` during ${faults.join(", ")}`;
      const outage = `no service for ${gapMs} ms from ${Math.round(from / 1_000)} ms${during}`;
      const why = `${outage}, although host ${duty.host} was able to serve (limit ${limitMs} ms)`;
      return [{ name, verdict: "fail", why }];
    }
    if (limitMs === boundMs) longestMs = Math.max(longestMs, gapMs);
  }
  const why = `longest outage while a host was able to serve: ${longestMs} ms (limit ${boundMs} ms)`;
  return [{ name, verdict: "pass", why }];
}

/** A write that takes longer than a client waits is not service. */
function timelyWrites(operations: readonly Operation[], withinUs: Micros): readonly Span[] {
  return operations
    .flatMap(({ f, role, invokedAt, end }) =>
      (f === "write" || role === "probe") && end.kind === "ok" && end.at - invokedAt <= withinUs
        ? { from: invokedAt, to: end.at }
        : [],
    )
    .sort((left, right) => left.to - right.to);
}

function dutiesOf(periods: readonly Period[]): readonly Duty[] {
  const duties: Duty[] = [];
  const since = new Map<string, Micros>();
  for (const [index, { from, to, changedAt, faults, obstacles }] of periods.entries()) {
    const next = periods[index + 1];
    for (const [host, obstacle] of obstacles) {
      if (obstacle !== null || changedAt === 0) continue;
      const start = since.get(host) ?? from;
      since.set(host, start);
      if (next?.changedAt === changedAt && next.obstacles.get(host) === null) continue;
      duties.push({ host, from: start, to, faults });
      since.delete(host);
    }
  }
  return duties;
}

/** From the sending of one successful write to the acknowledgement of the next. */
function longestGap(duty: Duty, writes: readonly Span[]): Span {
  let { from } = duty;
  let longest = { from, to: from };
  for (const next of [...writes.filter(({ to }) => to > duty.from && to < duty.to), duty]) {
    if (next.to - from > longest.to - longest.from) longest = { from, to: next.to };
    from = Math.max(from, next.from);
  }
  return longest;
}

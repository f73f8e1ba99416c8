/**
 * Checks from the clients' history that a pool restarts a VM in time. Every injection and heal
 * begins a new period. Within a period whose faults Level 1 covers, no gap between acknowledged
 * writes may exceed the bound.
 */

import { linesOfVm } from "../../record/by-vm.ts";
import type { CheckResult, HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { type FaultInstant, faultsOf, healedAt } from "../events.ts";
import { operationsOf } from "../operations.ts";

export interface RestartBound {
  readonly vms: readonly string[];
  readonly ms: number;
  /** How many hosts may be affected before the VMs may no longer fit. */
  readonly spareHosts: number;
}

const HOST_FAILURES = [
  "kill-host",
  "restart-host",
  "pause-host",
  "isolate-host",
  "refuse-link",
  "blackhole-link",
  "jam-link",
];

export function checkRestartBound(
  {
    lines,
    events,
  }: { readonly lines: readonly HistoryLine[]; readonly events: readonly RunEvent[] },
  bound: RestartBound,
): CheckResult {
  const name = "restart-bound";
  const acksByVm = bound.vms.map((vm) =>
    operationsOf([...linesOfVm(lines, vm)])
      .flatMap(({ f, end }) => (f === "write" && end.kind === "ok" ? [end.at] : []))
      .sort((left, right) => left - right),
  );
  const end = events.find(({ what }) => what === "converged" || what === "not-converged")?.at;
  if (end === undefined) return { name, verdict: "unknown", why: "the fault phase did not end" };
  const faults = faultsOf(events).map((fault) => ({ ...fault, until: healedAt(fault, events) }));
  const changes = faults
    .flatMap(({ at, until }) => [at, until])
    .filter((at) => at < end)
    .sort((left, right) => left - right);
  let longest = 0;
  for (const [index, from] of changes.entries()) {
    const hosts = new Set(faults.filter(({ at, until }) => at <= from && from < until).map(hostOf));
    if (hosts.has(null) || hosts.size > bound.spareHosts) continue;
    const to = changes[index + 1] ?? end;
    longest = Math.max(longest, ...acksByVm.map((acks) => longestGapMs(acks, from, to)));
    if (longest <= bound.ms) continue;
    const why = `no write for ${longest} ms after the fault or heal at ${Math.round(from / 1_000)} ms; the bound is ${bound.ms} ms`;
    return { name, verdict: "fail", why };
  }
  return { name, verdict: "pass", why: `longest restart ${longest} ms, bound ${bound.ms} ms` };
}

/** The one host that a fault disables. Null for what Level 1 does not cover, such as a dead NIC. */
function hostOf({ fault, target }: FaultInstant): string | null {
  const [, host] = /^([a-p])(?:>\w+\/\w+| \(.*\))?$/.exec(target) ?? [];
  return HOST_FAILURES.includes(fault) && !target.includes("lan") ? (host ?? null) : null;
}

function longestGapMs(acks: readonly Micros[], from: Micros, to: Micros): number {
  const marks = [...acks.filter((at) => at > from && at < to), to];
  const gap = marks.reduce((most, at, index) => Math.max(most, at - (marks[index - 1] ?? from)), 0);
  return Math.ceil(gap / 1_000);
}

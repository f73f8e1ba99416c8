/**
 * Divides a pool's fault phase into periods and finds those in which a VM must be served. Every
 * injection and heal begins a new period. A pool (Level 1) restarts VMs from shared storage, so it
 * protects only against the failure of single hosts.
 */
import { linesOfVm } from "../../record/by-vm.ts";
import type { HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import type { Gap } from "../recovery/gaps.ts";
import { outside, pausesIn } from "../recovery/pauses.ts";
import {
  type Disruption,
  type FaultInstant,
  faultsOf,
  healedAt,
  nameOf,
} from "../shared/events.ts";
import { operationsOf } from "../shared/operations.ts";

export interface PoolRecord {
  readonly lines: readonly HistoryLine[];
  readonly events: readonly RunEvent[];
  readonly disruptionOf: (fault: string) => Disruption | undefined;
}

interface PoolFault extends FaultInstant {
  readonly disrupts: Disruption | undefined;
}

interface PoolShape {
  readonly vms: readonly string[];
  /** How many hosts may be affected before the VMs may no longer fit. */
  readonly spareHosts: number;
}

/** One period of one VM. */
export interface PoolPeriod extends Gap {
  readonly vm: string;
  /** Why Level 1 does not protect the VM in this period, or null if it does. */
  readonly excuse: string | null;
  /** A host had failed, or the VM booted. */
  readonly hasFailure: boolean;
  /** The spans without an acknowledged write, which fill the period with the harness's pauses. */
  readonly gaps: readonly Gap[];
}

/** Null if the fault phase did not end. */
export function poolPeriods(
  { lines, events, disruptionOf }: PoolRecord,
  { vms, spareHosts }: PoolShape,
): readonly PoolPeriod[] | null {
  const end = events.find(({ what }) => what === "converged" || what === "not-converged")?.at;
  if (end === undefined) return null;
  const faults = faultsOf(events).map((fault) => ({
    ...fault,
    disrupts: disruptionOf(fault.fault),
    until: healedAt(fault, events),
  }));
  const changes = [...new Set(faults.flatMap(({ at, until }) => [at, until]))]
    .filter((at) => at < end)
    .sort((left, right) => left - right);
  const pauses = pausesIn(events);
  return vms.flatMap((vm) => {
    const acks = operationsOf([...linesOfVm(lines, vm)])
      .flatMap(({ f, role, end }) =>
        (f === "write" || role === "probe") && end.kind === "ok" ? [end.at] : [],
      )
      .sort((left, right) => left - right);
    const boots = bootsIn(events).filter((boot) => boot.vm === vm);
    return changes.map((from, index) => {
      const to = changes[index + 1] ?? end;
      const during = boots.filter(({ at }) => at >= from && at < to);
      const hosts = [boots.findLast(({ at }) => at < from), ...during].map((boot) => boot?.host);
      const active = faults
        .filter(({ at, until }) => at <= from && from < until)
        .filter((fault) => !isOfUnusedLan(fault, hosts));
      const marks = [...acks.filter((at) => at > from && at < to), to];
      return {
        vm,
        from,
        to,
        excuse: excuseOf(active, spareHosts),
        hasFailure: active.length > 0 || during.length > 0,
        gaps: marks.flatMap((at, mark) =>
          outside({ from: marks[mark - 1] ?? from, to: at }, pauses),
        ),
      };
    });
  });
}

export function longestGapMs({ gaps }: Pick<PoolPeriod, "gaps">): number {
  return Math.ceil(gaps.reduce((most, { from, to }) => Math.max(most, to - from), 0) / 1_000);
}

export interface Boot {
  readonly vm: string;
  readonly host: string;
  readonly at: Micros;
}

/** In time order. Boots after the teardown began do not count. */
export function bootsIn(events: readonly RunEvent[]): readonly Boot[] {
  const end = events.find(({ what }) => what === "teardown")?.at ?? Number.POSITIVE_INFINITY;
  return events
    .filter((event) => event.what === "vm" && event.state === "booting" && event.at < end)
    .map((event) => ({
      vm: String(event.vm),
      host: nameOf(event.source, "host") ?? event.source,
      at: event.at,
    }))
    .sort((left, right) => left.at - right.at);
}

/** The one host that a fault is aimed at. Null for the storage and for all hosts at once. */
export function hostOf({ target }: FaultInstant): string | null {
  return /^([a-p])(?:>\w+\/\w+| \(.*\))?$/.exec(target)?.[1] ?? null;
}

function isOfUnusedLan(fault: FaultInstant, vmHosts: readonly (string | undefined)[]): boolean {
  const host = hostOf(fault);
  return /(?:\/lan|\(lan\))$/.test(fault.target) && host !== null && !vmHosts.includes(host);
}

function excuseOf(faults: readonly PoolFault[], spareHosts: number): string | null {
  const [excuse = null] = faults.flatMap((fault) => {
    const limit = limitOf(fault);
    return limit === null ? [] : `${limit} (${fault.fault} of ${fault.target})`;
  });
  const failed = new Set(faults.map(hostOf)).size;
  if (excuse !== null || failed <= spareHosts) return excuse;
  return `${failed} hosts had failed, and the pool has room to lose ${spareHosts}`;
}

/** What Level 1 lacks to survive this fault; null for the failure of one host. */
function limitOf(fault: PoolFault): string | null {
  if (fault.target.includes("lan")) return "Level 1 does not monitor the guest network";
  if (fault.disrupts === "degrades") {
    return "Level 1 does not move a VM off a slow or flapping link";
  }
  if (fault.disrupts === "stops" && hostOf(fault) !== null) return null;
  return fault.target.includes("storage")
    ? "Level 1 depends on one shared storage"
    : "Level 1 protects only against the failure of single hosts";
}

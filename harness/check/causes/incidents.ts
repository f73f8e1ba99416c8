/**
 * Groups the lost writes and stale reads of a run on servers into incidents, and classifies each by
 * the faults around it. A kind is a likely cause, never a verdict.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { isChecked } from "../durability/durability.ts";
import { checkWrites } from "../durability/read-back.ts";
import type { FaultInstant } from "../events.ts";
import { operationsByKey } from "../linearizability/linearizability.ts";
import { isDuplicate, type Regression, regressionsOf } from "../linearizability/regressions.ts";
import type { Operation } from "../operations.ts";
import { counted } from "../wording.ts";

export interface FaultPeriod extends FaultInstant {
  readonly until: Micros;
  readonly effect: "power" | "crash" | "write-error" | "damage" | "clock" | "other";
  /** It hit more than one node. */
  readonly isWide: boolean;
}

export interface Incident {
  readonly kind: keyof typeof CAUSES;
  /** The lost writes or the stale reads, in order. */
  readonly operations: readonly Operation[];
  readonly from: Micros;
  readonly to: Micros;
  readonly fault?: FaultPeriod | undefined;
}

export interface Observed {
  readonly operations: readonly Operation[];
  readonly events: readonly RunEvent[];
  readonly faults: readonly FaultPeriod[];
}

/** Anomalies that are closer together than this belong to one incident. */
const SAME_INCIDENT_US = 300_000;
/** A longer loss before a power loss is not explained by flushes that were under way. */
const FLUSH_US = 400_000;

interface Burst extends Pick<Incident, "from" | "to"> {
  readonly operations: Operation[];
  to: Micros;
  /** The acknowledgements of the surviving writes on either side. */
  readonly keptBefore: Micros;
  keptAfter: Micros;
}

export function lossesIn(seen: Observed): readonly Incident[] {
  const writes = checkWrites(seen.operations)
    .filter(isChecked)
    .sort((left, right) => left.ackedAt - right.ackedAt);
  const bursts: Burst[] = [];
  let keptBefore = -Infinity;
  for (const { operation, ackedAt: at, outcome } of writes) {
    const last = bursts.at(-1);
    if (outcome.kind === "kept") {
      keptBefore = at;
      if (last?.keptAfter === Infinity) last.keptAfter = at;
    } else if (last !== undefined && (last.keptAfter > at || at - last.to < SAME_INCIDENT_US))
      Object.assign(last, { to: at, keptAfter: Infinity }).operations.push(operation);
    else
      bursts.push({ operations: [operation], from: at, to: at, keptBefore, keptAfter: Infinity });
  }
  if (bursts.length === 0) return [];
  const harmless = seen.faults
    .filter(({ effect, isWide }) => effect === "power" && isWide)
    .filter(
      (cut) =>
        !bursts.some((it) => it.from <= cut.at + SAME_INCIDENT_US && cut.at <= it.keptAfter) ||
        wasSurvived(cut, seen.operations),
    );
  return bursts.map((burst) => ({ ...burst, ...classifyLoss(burst, harmless, seen) }));
}

/** One of the last writes before a power loss was read after it, even if a later one took it. */
function wasSurvived({ at, until }: FaultPeriod, operations: readonly Operation[]): boolean {
  const last = new Set(
    operations.flatMap(({ f, key, value, end }) =>
      f === "write" && end.kind === "ok" && end.at < at && end.at > at - FLUSH_US
        ? `${key} ${value}`
        : [],
    ),
  );
  return operations.some(
    ({ f, key, invokedAt, end }) =>
      f === "read" &&
      invokedAt > until &&
      end.kind === "ok" &&
      last.has(`${key} ${String(end.value)}`),
  );
}

/** @param harmless the power losses that took nothing */
function classifyLoss(
  { from, to, keptBefore, keptAfter, operations }: Burst,
  harmless: readonly FaultPeriod[],
  { faults, events }: Observed,
): Pick<Incident, "kind" | "fault"> {
  const around = faults.filter(({ at, until }) => at <= keptAfter && until >= to);
  const having = (effect: FaultPeriod["effect"]) => around.filter((it) => it.effect === effect);
  const error = having("write-error").find(({ at }) => at - SAME_INCIDENT_US <= from);
  if (error !== undefined) return { kind: "write-error", fault: error };
  const power = [...having("power"), ...having("write-error")].find(({ until }) => until > to);
  const crash = having("crash").find(({ isWide }) => isWide);
  const torn = harmless.find((cut) => keptBefore < cut.until && cut.at < from);
  if (torn !== undefined && (power ?? crash) !== undefined)
    return { kind: "torn-record", fault: power ?? crash };
  if (power?.isWide === true || power?.effect === "write-error") {
    if (to - from < FLUSH_US) return { kind: "early-ack", fault: power };
    return { kind: harmless.length > 0 ? "unsynced-folder" : "unsynced", fault: power };
  }
  if (crash !== undefined) return { kind: "in-memory", fault: crash };
  const hasFailedOver = eventsNamed(events, "promoted").some(({ at }) => at > to && at < keptAfter);
  if (hasFailedOver) return { kind: "unreplicated", fault: around[0] };
  const later = having("crash").find(({ at }) => at - from > Math.max(0, to - at));
  if (later !== undefined) return { kind: "in-memory", fault: later };
  const outage = faults.find(
    ({ at, until }) => at < to && from > at - SAME_INCIDENT_US && from < until + SAME_INCIDENT_US,
  );
  if (outage !== undefined && operations.length > 2 && outage.effect !== "damage")
    return { kind: "unstored", fault: outage };
  const damage = faults.find(({ effect, at }) => effect === "damage" && at > from);
  if (damage !== undefined) return { kind: "damage", fault: damage };
  return { kind: operations.length <= 2 ? "single" : "dropped", fault: around[0] };
}

export function staleReadsIn(seen: Observed): readonly Incident[] {
  const regressions = [...operationsByKey(seen.operations).values()]
    .flatMap(regressionsOf)
    .sort((left, right) => left.read.invokedAt - right.read.invokedAt);
  // Among peers, a promotion only moves the probe.
  const hasPeers = eventsNamed(seen.events, "state").some(({ derived }) => derived === "peer");
  const promotions = hasPeers ? [] : eventsNamed(seen.events, "promoted");
  const incidents: (Incident & { operations: Operation[]; to: Micros })[] = [];
  const duplicated = new Set<Operation | undefined>();
  for (const regression of regressions) {
    const { read, write } = regression;
    // Every later read of a value that has returned shows the same duplicate.
    if (duplicated.has(write)) continue;
    const at = read.invokedAt;
    const leaders = promotions.filter((it) => it.at <= at).map(({ host }) => host);
    const found = classifyRead(regression, leaders, seen.faults);
    if (found.kind === "duplicate") duplicated.add(write);
    const last = incidents.at(-1);
    if (last !== undefined && found.kind !== "duplicate" && at - last.to < SAME_INCIDENT_US)
      Object.assign(last, { to: at }).operations.push(read);
    else incidents.push({ ...found, operations: [read], from: at, to: at });
  }
  return incidents;
}

/** @param leaders the primaries so far, in order */
function classifyRead(
  regression: Regression,
  leaders: readonly unknown[],
  faults: readonly FaultPeriod[],
): Pick<Incident, "kind" | "fault"> {
  const { read, write, newer } = regression;
  const { node, invokedAt } = read;
  const begun = faults.filter(({ at }) => at <= invokedAt);
  const active = begun.filter(({ until }) => until + SAME_INCIDENT_US >= invokedAt);
  const isDeposed = node === leaders.at(-2) && node !== newer.node && active.length > 0;
  // The value may be read long after the fault that interrupted its write.
  const interrupting = faults.find(({ until }) => until >= (write?.invokedAt ?? 0));
  if (!isDeposed && isDuplicate(regression)) return { kind: "duplicate", fault: interrupting };
  const clock = active.find(({ effect }) => effect === "clock");
  if (clock !== undefined && node !== newer.node) return { kind: "wall-clock", fault: clock };
  return { kind: isDeposed ? "deposed" : "stale", fault: active[0] };
}

/** In order of precedence: a bug also causes incidents that look like the kinds after its own. */
const CAUSES = {
  unsynced:
    "a missing fsync, of the log or of its folder. Every power loss took more than the last few writes",
  unreplicated:
    "the primary acknowledges writes before they are replicated, as an asynchronous system does by design. Its successor did not have them",
  "torn-record":
    "recovery leaves a torn record in the log, and the next recovery stops there. The loss begins with the first writes after an earlier power loss",
  "unsynced-folder":
    "a missing fsync of a folder, of a new file or of the log, or syncing on a timer. Another power loss spared some of its last writes",
  "in-memory":
    "acknowledged writes were only in memory, or recovery discards them. The processes were killed, but the disks kept their power",
  "early-ack":
    "the system acknowledges writes before they are on disk. Only the last few were lost",
  "write-error": "a write error is ignored. The disks were failing when these were acknowledged",
  damage: "damage to one node's data spreads to the other copies",
  unstored:
    "the application acknowledges a write although it could not store it. These were acknowledged during the fault",
  dropped: "recovery or compaction drops a stretch of the log. Later writes survived",
  single:
    "a rare bug in the write path, or a reply that is sent just before its write is stored. Only single writes are gone. If the copies differ too, a replica skips entries",
  deposed: "a deposed primary serves reads. Its successor had already acknowledged newer values",
  "wall-clock": "a lease on the wall clock. A node served stale reads while a clock was wrong",
  duplicate:
    "a retry is applied twice. An unacknowledged write was seen, overwritten, and then seen again: a duplicate",
  stale: "a node serves reads before it has applied what the cluster acknowledged",
};

/** The first incident of the kind that explains most of them. */
export function leadingIncident(incidents: readonly Incident[]): Incident | undefined {
  const kinds = Object.keys(CAUSES);
  const countOf = (kind: string): number => incidents.filter((it) => it.kind === kind).length;
  const most = Math.max(...kinds.map(countOf));
  // Precedence decides between kinds that are about as common.
  const kind = kinds
    // A lagging node also returns old values of slow writes, which look like duplicates.
    .filter((it) => it !== "duplicate" || countOf(it) >= countOf("stale"))
    .find((it) => 3 * countOf(it) >= most && countOf(it) > 0);
  return incidents.find((it) => it.kind === kind);
}

/**
 * Says in plain words what a run's incidents were, and what kind of bug usually causes that.
 * Empty if there is no incident.
 */
export function describeIncidents(incidents: readonly Incident[]): string {
  const incident = leadingIncident(incidents);
  if (incident === undefined) return "";
  const { kind, operations, from, to, fault } = incident;
  const seconds = (at: number): string => (at / 1e6).toFixed(2);
  const when = `${[...new Set([from, to].map(seconds))].join(" to ")} s`;
  const node = operations[0]?.node === undefined ? "" : ` by node ${operations[0].node}`;
  const what =
    operations[0]?.f === "read"
      ? `${counted(operations.length, "read")} of an old value, served${node} at ${when}`
      : `${counted(operations.length, "lost write")}, acknowledged${node} at ${when}`;
  const near =
    fault === undefined
      ? "with no fault active"
      : `around ${fault.fault} of ${fault.target} at ${seconds(fault.at)} s`;
  const alike = incidents.filter((it) => it.kind === kind).length;
  const share =
    incidents.length === 1 ? "" : ` This explains ${alike} of ${incidents.length} such incidents.`;
  return `Likely cause: ${CAUSES[kind]}. Seen: ${what}, ${near}.${share}`;
}

/**
 * Splits a disaster-recovery run into epochs: the periods in which one site ran the application.
 * `splitEpochs` assigns each operation to the epoch that served it. The rest reads the replication
 * lag that the system reported.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { nameOf, numberField, textField } from "../shared/events.ts";
import type { AnyOperation } from "../shared/operations.ts";

export interface Epoch {
  readonly epoch: number;
  /** The epoch whose data it started from. */
  readonly parent: number;
  readonly site: string;
  readonly isForced: boolean;
  readonly at: Micros;
  /** The operations that this epoch's guest answered. */
  readonly answered: AnyOperation[];
}

export interface Epochs {
  /** In ascending order. */
  readonly epochs: readonly Epoch[];
  /** Operations that failed, or that may have run in any epoch. */
  readonly unplaced: readonly AnyOperation[];
  readonly problems: readonly string[];
}

interface Route {
  readonly switch: string | null;
  readonly at: Micros;
  readonly epoch: number;
}

/**
 * Assigns operations to epochs by time. The switch that routes clients to the active site resets
 * their connections when the epoch changes, so an operation between two changes ran in one epoch.
 */
export function splitEpochs(
  operations: readonly AnyOperation[],
  events: readonly RunEvent[],
): Epochs {
  const epochs = promotionsIn(events);
  const { routes, problems } = routesIn(epochs.size === 0 ? [] : events);
  const unplaced: AnyOperation[] = [];
  for (const operation of operations) {
    const { end, invokedAt, site } = operation;
    if (end.kind !== "ok") {
      unplaced.push(operation);
      continue;
    }
    const route = routes.findLast((route) => route.switch === (site ?? "s1") && route.at <= end.at);
    const epoch = route !== undefined && route.at < invokedAt ? epochs.get(route.epoch) : undefined;
    if (epoch === undefined) unplaced.push({ ...operation, end: { kind: "info" } });
    else epoch.answered.push(operation);
  }
  return { epochs: [...epochs.values()].sort((a, b) => a.epoch - b.epoch), unplaced, problems };
}

function promotionsIn(events: readonly RunEvent[]): ReadonlyMap<number, Epoch> {
  const epochs = new Map<number, Epoch>();
  for (const event of events) {
    if (event.what !== "dr-role" || event.role !== "active") continue;
    const epoch = numberField(event, "epoch");
    if (epochs.has(epoch)) continue;
    const parent = numberField(event, "parentEpoch");
    const site = textField(event, "site");
    const isForced = event.isForced === true;
    epochs.set(epoch, { epoch, parent, site, isForced, at: event.at, answered: [] });
  }
  return epochs;
}

function routesIn(events: readonly RunEvent[]): { routes: Route[]; problems: string[] } {
  const routes: Route[] = [];
  const problems: string[] = [];
  for (const event of events) {
    if (event.what !== "announce" || event.state !== "accepted") continue;
    const name = nameOf(event.source, "switch");
    const epoch = numberField(event, "epoch");
    const before = routes.findLast((route) => route.switch === name)?.epoch ?? 0;
    if (epoch < before) problems.push(`${name} sent clients back from epoch ${before} to ${epoch}`);
    if (epoch !== before) routes.push({ switch: name, at: event.at, epoch });
  }
  return { routes, problems };
}

/**
 * The time up to which the lag reports of an epoch claim that the replica has every write. A report
 * vouches for the earlier reports that are older than its lag, so no two clocks are compared.
 */
export function confirmedUntil(epoch: number, events: readonly RunEvent[]): Micros {
  const reports = eventsNamed(events, "dr-lag").filter((event) => event.epoch === epoch);
  const last = reports.findLast((event) => event.isKnown === true);
  if (last === undefined) return 0;
  const since = numberField(last, "clockMs") - numberField(last, "lagMs");
  const isCovered = (event: RunEvent): boolean =>
    event.source === last.source && event.at < last.at && numberField(event, "clockMs") < since;
  return reports.findLast(isCovered)?.at ?? 0;
}

/** The highest lag of each reporting period that ended in this span, in milliseconds. */
export function lagsBetween(events: readonly RunEvent[], from: Micros, to: Micros): number[] {
  return events
    .filter(({ what, at }) => what === "dr-lag" && at > from && at <= to)
    .map((event) => numberField(event, "worstMs"));
}

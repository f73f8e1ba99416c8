/**
 * Divides a history at a split brain. Each side gets the shared prefix and the operations that its
 * host served. The serving host is the one that the client's switch followed at the reply, since a
 * lockstep session can outlive its first host. An operation in flight at the split is indeterminate
 * on the other side, whose disk may already have it.
 */
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { nameOf } from "../events.ts";
import type { Operation } from "../operations.ts";
import { composeVerdict } from "../verdict.ts";
import type { SolePeriod, Split } from "./sole-periods.ts";

/** One side of a split, as its clients saw it. */
export interface SplitSide {
  readonly host: string;
  /** Its host gave its copy up for the other side's. */
  readonly isGivenUp: boolean;
  /** Every operation that this side knows of, in the order of their begins. */
  readonly operations: readonly Operation[];
  /** Acknowledged writes, appends, cas and deletes that only this host served. */
  readonly acknowledged: readonly Operation[];
}

export function splitSides(
  operations: readonly Operation[],
  events: readonly RunEvent[],
  split: Split,
): readonly [SplitSide, SplitSide] {
  const hostOf = servingHost(operations, events);
  const served = operations.map((operation) => {
    return { operation, host: lineageOf(hostOf(operation), operation, split) };
  });
  const sideOf = (own: SolePeriod, other: SolePeriod): SplitSide => {
    const view = served.flatMap(({ operation, host }): readonly Operation[] => {
      if (isCommon(operation, split.from) || host === own.host) return [operation];
      const isForeign = host === other.host && operation.invokedAt > split.from;
      return isForeign ? [] : doubted(operation);
    });
    const acknowledged = served.flatMap(({ operation, host }) => {
      const isOwn = host === own.host && operation.invokedAt > split.from;
      return isOwn && operation.end.kind === "ok" && isChange(operation) ? [operation] : [];
    });
    const { host, isGivenUp } = own;
    return { host, isGivenUp, operations: view, acknowledged };
  };
  const [left, right] = split.sides;
  return [sideOf(left, right), sideOf(right, left)];
}

/** A host that gave its side up holds the other side's history from then on, and may serve it. */
function lineageOf(
  host: string | null,
  operation: Operation,
  { sides: [left, right] }: Split,
): string | null {
  const hasJoined = ({ host: own, isGivenUp, until }: SolePeriod): boolean =>
    own === host && isGivenUp && operation.invokedAt >= until;
  if (hasJoined(left)) return right.host;
  return hasJoined(right) ? left.host : host;
}

/** Combines both sides into the worse verdict, with both explanations. */
export function joinSides(
  name: string,
  sides: readonly { readonly host: string; readonly check: CheckResult }[],
): CheckResult {
  const why = sides.map(({ host, check }) => `side ${host}: ${check.why}`).join("; ");
  return { name, verdict: composeVerdict(sides.map(({ check }) => check)), why };
}

/** The operation completed before the split. */
function isCommon({ end }: Operation, from: Micros): boolean {
  return end.kind === "fail" || (end.kind === "ok" && end.at <= from);
}

/** Returns the operation as indeterminate. */
function doubted(operation: Operation): readonly Operation[] {
  return isChange(operation) ? [{ ...operation, end: { kind: "info" } }] : [];
}

function isChange({ f }: Operation): boolean {
  return f === "write" || f === "append" || f === "cas" || f === "delete";
}

/** When its answer came; of one without an answer, when it began. */
function servedAt({ end, invokedAt }: Operation): Micros {
  return end.kind === "ok" ? end.at : invokedAt;
}

/** A host that a switch followed from then on. */
interface Followed {
  readonly at: Micros;
  readonly host: string;
  readonly boot: string;
  /**
   * Earlier sessions ended at this change, so their replies predate it, however late they were
   * read.
   */
  readonly isFresh: boolean;
}

/** The host that replied, according to the switch; null if unknown. */
function servingHost(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): (operation: Operation) => string | null {
  const followed = new Map<string, readonly Followed[]>();
  const switches = new Set(events.flatMap(({ source }) => nameOf(source, "switch") ?? []));
  for (const name of switches) {
    const known = followedBy(events.filter(({ source }) => nameOf(source, "switch") === name));
    if (known.length > 0) followed.set(name, known);
  }
  const switchOf = siteSwitches(operations, [...followed.keys()].sort());
  return (operation) => {
    const known = followed.get(switchOf(operation.site) ?? "") ?? [];
    const reset = known.findIndex(({ at, isFresh }) => isFresh && at > operation.invokedAt);
    const before = reset === -1 ? known : known.slice(0, reset);
    return before.findLast(({ at }) => at <= servedAt(operation))?.host ?? null;
  };
}

/** @param events of one switch */
function followedBy(events: readonly RunEvent[]): readonly Followed[] {
  const known: Followed[] = [];
  let resetBoot: unknown = null;
  let isLastWord = false;
  for (const { at, what, state, host, boot } of events.toSorted((one, two) => one.at - two.at)) {
    const last = known.at(-1);
    if (what === "sessions-reset") {
      resetBoot = boot;
      // The switch may follow the kept host just before the other withdraws, which ends both hosts'
      // sessions.
      const former = known.at(-2)?.host ?? last?.host;
      if (isLastWord && last !== undefined && last.boot === boot && last.host !== former)
        known[known.length - 1] = { ...last, isFresh: true };
    }
    isLastWord = what === "announce" && state === "accepted";
    if (!isLastWord) continue;
    const before = last?.boot ?? null;
    const isFresh = before !== null && (before !== boot || resetBoot === before);
    known.push({ at, host: String(host), boot: String(boot), isFresh });
    resetBoot = null;
  }
  return known;
}

/** Matches sites to switches by name, or else by the order of their names. */
function siteSwitches(
  operations: readonly Operation[],
  switches: readonly string[],
): (site: string | null) => string | undefined {
  const sites = new Set(operations.flatMap(({ site }) => site ?? []));
  const byOrder = [...sites].sort();
  return (site) => {
    if (site === null) return switches[0];
    return switches.includes(site) ? site : switches[byOrder.indexOf(site)];
  };
}

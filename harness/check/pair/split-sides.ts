/**
 * Divides a history at a split brain. Each side gets the shared prefix and the operations that its
 * host served. The serving host is the one that the client's switch followed at the reply, since a
 * lockstep session can outlive its first host. An operation in flight at the split is indeterminate
 * on the other side, whose disk may already have it.
 *
 * A switch forwards a site's clients to the host that it follows: the last one whose announcement
 * of the VM it accepted.
 */
import type { Micros, RunEvent } from "../../record/types.ts";
import { type DurabilityFigures, durabilityOf, isChecked } from "../durability/durability.ts";
import { type AcknowledgedWrite, checkWrites } from "../durability/read-back.ts";
import {
  judgeLinearizability,
  type LinearizabilityFigures,
  type LinearizabilityOptions,
} from "../linearizability/linearizability.ts";
import { nameOf } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { groupBy } from "../shared/stats.ts";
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
  const missing = new Set(
    checkWrites(operations).flatMap(({ operation, outcome }) =>
      outcome.kind === "lost" ? operation : [],
    ),
  );
  const sideOf = (own: SolePeriod, other: SolePeriod): SplitSide => {
    const view = served.flatMap(({ operation, host }): readonly Operation[] => {
      if (isCommon(operation, split.from) || host === own.host) return [operation];
      const isForeign = host === other.host && operation.invokedAt > split.from;
      return isForeign || !isChange(operation) ? [] : [{ ...operation, end: { kind: "info" } }];
    });
    const acknowledged = served.flatMap(({ operation, host }) => {
      // A write in flight at the split may be on both sides. Its read-back shows if it was not.
      const isDiscarded =
        own.isGivenUp && !isCommon(operation, split.from) && missing.has(operation);
      const isOwn = host === own.host && (operation.invokedAt > split.from || isDiscarded);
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

/** The operation completed before the split. */
function isCommon({ end }: Operation, from: Micros): boolean {
  return end.kind === "fail" || (end.kind === "ok" && end.at <= from);
}

export function isChange({ f }: { readonly f: string }): boolean {
  return f === "write" || f === "append" || f === "cas" || f === "delete";
}

export type Served = Pick<Operation, "site" | "invokedAt" | "end">;

/** The time of a successful reply, or else of the invocation. */
function servedAt({ end, invokedAt }: Served): Micros {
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
export function servingHost(
  operations: readonly Served[],
  events: readonly RunEvent[],
): (operation: Served) => string | null {
  const followed = new Map<string, readonly Followed[]>();
  for (const [name, own] of groupBy(events, ({ source }) => nameOf(source, "switch") ?? "")) {
    const known = name === "" ? [] : followedBy(own);
    if (known.length > 0) followed.set(name, known);
  }
  const switches = [...followed.keys()].sort();
  const sites = [...new Set(operations.flatMap(({ site }) => site ?? []))].sort();
  // Matches sites to switches by name, or else by the order of their names.
  const switchOf = (site: string | null): string | undefined =>
    site !== null && followed.has(site) ? site : switches[site === null ? 0 : sites.indexOf(site)];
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

/** Checks linearizability separately on each side of the split. The worse verdict decides. */
export function linearizabilityBySide(
  sides: readonly SplitSide[],
  options: LinearizabilityOptions = {},
): Pick<LinearizabilityFigures, "check"> {
  const judged = sides.map(({ host, operations }) => {
    return { host, check: judgeLinearizability(operations, options).check };
  });
  const why = judged.map(({ host, check }) => `side ${host}: ${check.why}`).join("; ");
  const verdict = composeVerdict(judged.map(({ check }) => check));
  return { check: { name: "linearizability", verdict, why } };
}

/**
 * Writes acknowledged before the split must be on both sides, later ones on their own side unless
 * it was discarded. Half of a side's own writes must have been read back on that side.
 */
export function durabilityBySide(
  sides: readonly SplitSide[],
  events: readonly RunEvent[],
): DurabilityFigures {
  const required = sides.map((side) => ({ ...side, operations: requiredOn(side) }));
  const writes = writesBySide(required);
  const figures = durabilityOf(writes, events);
  const { name, verdict } = figures.check;
  const why = `on both sides, ${figures.check.why}`;
  const judged = new Set(writes.filter(isChecked).map(({ operation }) => operation.op));
  const unseen = sides.filter(({ acknowledged, isGivenUp }) => {
    const own = acknowledged.filter(({ f }) => f !== "delete");
    const count = own.filter(({ op }) => judged.has(op)).length;
    return !isGivenUp && 2 * count < own.length;
  });
  if (verdict !== "pass" || unseen.length === 0)
    return { ...figures, check: { name, verdict, why } };
  const hosts = unseen.map(({ host }) => host).join(" and ");
  const doubt = `${why}; that is less than half of the writes acknowledged only by ${hosts}`;
  return { ...figures, check: { name, verdict: "unknown", why: doubt } };
}

/** A missing answer on one side does not outweigh an answer on the other. */
const WEIGHT = { unchecked: 0, unanswered: 1, kept: 2, lost: 3 } as const satisfies Record<
  AcknowledgedWrite["outcome"]["kind"],
  number
>;

/** The outcome of each acknowledged write, unordered. A shared write gets its worse outcome. */
export function writesBySide(sides: readonly SplitSide[]): readonly AcknowledgedWrite[] {
  const found = new Map<number, AcknowledgedWrite>();
  for (const { operations } of sides) {
    for (const write of checkWrites(operations)) {
      const known = found.get(write.operation.op);
      if (known === undefined || WEIGHT[write.outcome.kind] > WEIGHT[known.outcome.kind]) {
        found.set(write.operation.op, write);
      }
    }
  }
  return [...found.values()];
}

/** A discarded side's own writes may be lost, but still count as further writes to their keys. */
function requiredOn({ operations, acknowledged, isGivenUp }: SplitSide): readonly Operation[] {
  if (!isGivenUp) return operations;
  const givenUp = new Set(acknowledged);
  return operations.map((operation) =>
    givenUp.has(operation) ? { ...operation, end: { kind: "info" } } : operation,
  );
}

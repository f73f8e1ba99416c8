/** Runs the other checkers on each side of an expected split brain separately. */
import type { RunEvent } from "../../record/types.ts";
import { type DurabilityFigures, durabilityOf, isChecked } from "../durability/durability.ts";
import { type AcknowledgedWrite, checkWrites } from "../durability/read-back.ts";
import {
  judgeLinearizability,
  type LinearizabilityFigures,
  type LinearizabilityOptions,
} from "../linearizability/linearizability.ts";
import type { Operation } from "../operations.ts";
import { joinSides, type SplitSide } from "./split-sides.ts";

/** One value of every key, on each side. */
export function linearizabilityBySide(
  sides: readonly SplitSide[],
  options: LinearizabilityOptions = {},
): Pick<LinearizabilityFigures, "check"> {
  const judged = sides.map(({ host, operations }) => {
    return { host, check: judgeLinearizability(operations, options).check };
  });
  return { check: joinSides("linearizability", judged) };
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
  if (verdict !== "pass") return { ...figures, check: { name, verdict, why } };
  const judged = new Set(writes.filter(isChecked).map(({ operation }) => operation.op));
  const unseen = sides.filter(({ acknowledged, isGivenUp }) => {
    const own = acknowledged.filter(isJudgeable);
    const count = own.filter(({ op }) => judged.has(op)).length;
    return !isGivenUp && 2 * count < own.length;
  });
  if (unseen.length === 0) return { ...figures, check: { name, verdict, why } };
  const hosts = unseen.map(({ host }) => host).join(" and ");
  const doubt = `${why}; that is less than half of the writes acknowledged only by ${hosts}`;
  return { ...figures, check: { name, verdict: "unknown", why: doubt } };
}

function isJudgeable({ f }: Operation): boolean {
  return f !== "delete";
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

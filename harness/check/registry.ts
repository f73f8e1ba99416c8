/** The built-in checkers that a scenario or suite can select with `checks`. */
import type { CheckResult, RunEvent } from "../record/types.ts";
import type { Checker } from "./checker.ts";
import { checkInvariants } from "./invariants.ts";
import { judgeLinearizability } from "./linearizability/linearizability.ts";
import type { Operation } from "./operations.ts";
import { checkOneRunner } from "./pair/one-runner.ts";
import { linearizabilityBySide } from "./pair/split-judge.ts";
import type { splitSides } from "./pair/split-sides.ts";

/** One VM's record, with the results that a run computes anyway for its figures. */
export interface RunFacts {
  /** Without the writes that a forced DR promotion gave up. */
  readonly operations: readonly Operation[];
  readonly events: readonly RunEvent[];
  readonly isSimulated: boolean;
  readonly isSplitExpected: boolean;
  /** Null unless an expected split brain occurred. */
  readonly sides: ReturnType<typeof splitSides> | null;
  readonly measured: Readonly<Record<"durability" | "recovery" | "split" | "audit", CheckResult>>;
}

export interface BuiltInChecker extends Checker<RunFacts> {
  readonly summary: string;
  /** The capability that the system must have. */
  readonly needs?: "vm" | "pair" | "disks";
  /** It runs only if a scenario or suite names it. */
  readonly isOptIn?: boolean;
}

export const CHECKERS: readonly BuiltInChecker[] = [
  {
    name: "linearizability",
    summary: "some order of the operations explains every reply",
    check({ operations, sides, isSimulated }) {
      // A seed's verdict must not depend on the speed of this machine.
      const budget = isSimulated ? { budgetMs: Number.POSITIVE_INFINITY } : {};
      if (sides !== null) return linearizabilityBySide(sides, budget).check;
      return judgeLinearizability(operations, budget).check;
    },
  },
  {
    name: "durability",
    summary: "every acknowledged write is read back",
    check: ({ measured }) => measured.durability,
  },
  {
    name: "divergence",
    summary: "the disks differ only in blocks that await a resync",
    needs: "disks",
    check: ({ measured }) => measured.audit,
  },
  {
    name: "one-runner",
    summary: "two hosts never serve the VM at once",
    needs: "pair",
    check: ({ events, isSplitExpected }) => checkOneRunner(events, { isSplitExpected }).check,
  },
  {
    name: "invariants",
    summary: "no host or simulator assertion failed",
    needs: "vm",
    check: ({ events }) => checkInvariants(events),
  },
  {
    name: "recovery",
    summary: "service returns after each fault; it measures the downtime",
    check: ({ measured }) => measured.recovery,
  },
  {
    name: "split-brain",
    summary: "a split brain occurs and is detected; the other checks run on each side",
    needs: "pair",
    isOptIn: true,
    check: ({ measured }) => measured.split,
  },
];

/** Undefined for any other name, such as that of a user's checker. */
export function checkerOf(name: string): BuiltInChecker | undefined {
  return CHECKERS.find((checker) => checker.name === name);
}

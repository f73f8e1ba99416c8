/**
 * The built-in checkers that a scenario or suite can select with `checks`. The registry of all
 * checks, chaos/run/verdict/registry.ts, includes them.
 */
import type { CheckResult, RunEvent } from "../record/types.ts";
import type { RunChecker } from "./checker.ts";
import { checkInvariants } from "./invariants.ts";
import {
  judgeLinearizability,
  type LinearizabilityOptions,
} from "./linearizability/linearizability.ts";
import type { Operation } from "./shared/operations.ts";

/** One VM's record, with the results that a run computes anyway for its figures. */
export interface RunFacts {
  /** Without the writes that the system is allowed to give up. */
  readonly surviving: readonly Operation[];
  readonly events: readonly RunEvent[];
  readonly isSimulated: boolean;
  readonly measured: Readonly<Record<"durability" | "recovery" | "audit", CheckResult>>;
}

/** Without `check`, the system that has the capability supplies it; see `VmFindings`. */
export interface SelectableChecker extends Partial<RunChecker<RunFacts>> {
  readonly name: string;
  readonly summary: string;
  /** The capability that the system must have. */
  readonly needs?: "vm" | "pair" | "disks";
  /** It runs only if a scenario or suite names it. */
  readonly isOptIn?: boolean;
}

export const CHECKERS: readonly SelectableChecker[] = [
  {
    name: "linearizability",
    summary: "some order of the operations explains every reply",
    isSafety: true,
    check: (facts) => judgeLinearizability(facts.surviving, searchBudgetOf(facts)).check,
  },
  {
    name: "durability",
    summary: "every acknowledged write is read back",
    isSafety: true,
    check: ({ measured }) => measured.durability,
  },
  {
    name: "divergence",
    summary: "the copies agree, except in blocks of a pair that await a resync",
    needs: "disks",
    check: ({ measured }) => measured.audit,
  },
  {
    name: "one-runner",
    summary: "two hosts never serve the VM at once",
    needs: "pair",
    isSafety: true,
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
  },
];

/** Undefined for any other name, such as that of a user's checker. */
export function checkerOf(name: string): SelectableChecker | undefined {
  return CHECKERS.find((checker) => checker.name === name);
}

/** A seed's verdict must not depend on the speed of this machine. */
export function searchBudgetOf(run: { readonly isSimulated?: boolean }): LinearizabilityOptions {
  return run.isSimulated === true ? { budgetMs: Number.POSITIVE_INFINITY } : {};
}

/** The contract of a checker. See docs/guides/extending.md. */
import * as v from "valibot";
import type { CheckResult, RunEvent } from "../record/types.ts";
import { findingSchema } from "../record/verdict-file.ts";
import { messageOf } from "../support/errors.ts";
import { problemsOf, wordSchema } from "../support/user-module.ts";
import type { AnyOperation } from "./operations.ts";

export interface Checker<Input = CheckerInput> {
  /** Lower-case letters, digits and `-`. Verdicts and reports show it. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary?: string;
  /** A pure function of the record. It must return `unknown` if there was nothing to check. */
  check(input: Input): Finding;
}

export interface CheckerInput {
  /** In invocation order. */
  readonly operations: readonly AnyOperation[];
  readonly events: readonly RunEvent[];
  /** Those of the workload or system that owns the checker. */
  readonly options: Readonly<Record<string, unknown>>;
}

export type Finding = Pick<CheckResult, "verdict" | "why" | "cycle">;

/** A built-in checker: an entry of a registry that `judge` runs for each VM. */
export interface RunChecker<Facts> {
  readonly name: string;
  /** No continuation of the run can undo its failure, so it also runs on an unfinished one. */
  readonly isSafety?: boolean;
  /** No result means that it does not apply. If it throws, the result is `unknown`. */
  check(facts: Facts): CheckResult | readonly CheckResult[];
}

/** Validates a checker in a user's module. */
export const checkerSchema = v.strictObject({
  name: wordSchema,
  summary: v.optional(v.string()),
  check: v.function(),
} satisfies Record<keyof Checker, v.GenericSchema>);

/** A checker that throws, or returns anything but a finding, gives `unknown`. */
export function runChecker<Input>(checker: Checker<Input>, input: Input): CheckResult {
  const { name } = checker;
  try {
    const found: unknown = checker.check(input);
    if (found instanceof Promise) {
      found.catch(() => undefined);
      return { name, verdict: "unknown", why: "check() must not be async" };
    }
    const parsed = v.safeParse(findingSchema, found);
    if (parsed.success) return { name, ...parsed.output };
    const why = `check() must return { verdict, why }: ${problemsOf(parsed.issues, "its result")}`;
    return { name, verdict: "unknown", why };
  } catch (error: unknown) {
    return { name, verdict: "unknown", why: `the checker threw: ${messageOf(error)}` };
  }
}

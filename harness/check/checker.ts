/**
 * The interface of a checker, which reads a run's history and events and returns a verdict. Also
 * validates and runs users' own checkers. See docs/guides/extending.md.
 */
import * as v from "valibot";
import { eventsNamed } from "../record/events.ts";
import type { CheckResult, Json, RunEvent } from "../record/types.ts";
import { findingSchema } from "../record/verdict-file.ts";
import { messageOf } from "../support/errors.ts";
import { problemsOf, wordSchema } from "../support/user-module.ts";
import type { AnyOperation } from "./shared/operations.ts";

/** Reads the record of a run and returns a verdict. */
export interface Checker<Input = CheckerInput> {
  /** Lower-case letters, digits and `-`. Verdicts and reports show it. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary?: string;
  /**
   * Called for each running data node of an adapter or a compose file, after the final reads. It
   * has 30 s to return JSON data, which `check` gets in `answers`.
   */
  ask?(node: AskedNode): unknown;
  /** A pure function of the record. It must return `unknown` if there was nothing to check. */
  check(input: Input): Finding;
}

/** The part of a run's record that a checker gets. */
export interface CheckerInput {
  /** In invocation order. */
  readonly operations: readonly AnyOperation[];
  /** The lines of `events.ndjson`. */
  readonly events: readonly RunEvent[];
  /** The options of the workload or system that owns the checker. */
  readonly options: Readonly<Record<string, unknown>>;
  /** What `ask` returned, by node. If it threw for a node, the check cannot pass. */
  readonly answers?: Readonly<Record<string, Json>>;
}

/** A running node, as a checker's `ask` gets it. */
export interface AskedNode {
  readonly name: string;
  /** With `port`, an address that reaches the node directly and bypasses link faults. */
  readonly address: string;
  readonly port: number;
  /** Its working directory. Undefined for a container. */
  readonly dir: string | undefined;
  /** A new connection from the system's `connect`, with all its methods. The harness closes it. */
  readonly client: { read(key: string): Promise<string | null>; role(): Promise<string> };
}

/** What a checker returns: a verdict and its reason. */
export type Finding = Pick<CheckResult, "verdict" | "why" | "cycle">;

/** A built-in checker's result, with what the judge needs in order to weigh an excuse. */
export interface RawResult extends CheckResult {
  /** Names the kind of failure, if an excuse fits only that kind. */
  readonly part?: "interruption" | "unserved" | "steadiness";
  /** How far that part missed its limit, in the limit's unit. */
  readonly excess?: number;
  /** A failure that holds for some errors of the sites' clocks, and not for others. */
  readonly hingesOnClocks?: string;
}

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
  ask: v.optional(v.function()),
  check: v.function(),
} satisfies Record<keyof Checker, v.GenericSchema>);

/** Calls `check`, with the recorded answers if the checker asks for any. */
export function findingOf(checker: Checker, input: CheckerInput): Finding {
  if (checker.ask === undefined) return checker.check(input);
  const all = eventsNamed(input.events, "answer").filter((event) => event.checker === checker.name);
  const errors = all.flatMap(({ node, error }) => (error === undefined ? [] : `${node}: ${error}`));
  const why = all.length === 0 ? "no node could be asked" : `ask() threw on ${errors.join("; ")}`;
  if (errors.length === all.length) return { verdict: "unknown", why };
  const given = all.filter(({ error }) => error === undefined);
  const answers = Object.fromEntries(given.map(({ node, value }) => [String(node), value as Json]));
  const found = checker.check({ ...input, answers });
  return errors.length > 0 && found.verdict === "pass" ? { verdict: "unknown", why } : found;
}

/** A checker that throws, or returns anything but a finding, gives `unknown`. */
export function runChecker<Input>(checker: Checker<Input>, input: Input): CheckResult {
  const { name } = checker;
  try {
    const found: unknown = findingOf(checker as Checker, input as CheckerInput);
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

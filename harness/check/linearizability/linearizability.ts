/**
 * Checks linearizability key by key. A key passes if its operations have an order that respects
 * real time and explains every read. An `info` operation may take effect at any time after its
 * invocation, or never; a `fail` never does. Keys are independent, so a history is linearizable
 * exactly when each key is.
 */

import type { CheckResult } from "../../record/types.ts";
import { unreachable } from "../../support/errors.ts";
import type { Operation } from "../shared/operations.ts";
import { groupBy } from "../shared/stats.ts";
import { textOfId } from "../shared/values.ts";
import { counted } from "../shared/wording.ts";
import { listModel, registerModel } from "./models.ts";
import {
  type Conflict,
  explainDuplicate,
  explainList,
  explainRegister,
  explainSearch,
} from "./reasons.ts";
import { isPlainlyLinearizable } from "./replay.ts";
import { search } from "./search.ts";
import { stringModel } from "./string-model.ts";

export interface LinearizabilityOptions {
  /** Time for all keys together; the remaining keys are `unknown`. Default 30,000. */
  readonly budgetMs?: number;
  /** A key is `unknown` after this many configurations. Default 1,000,000 (at most 128 MiB). */
  readonly statesMax?: number;
  /** Clock of the budget. Unit: milliseconds. Default: the machine's monotonic clock. */
  readonly now?: () => number;
  /** An append to a register concatenates strings. Default false: such a key is `unknown`. */
  readonly appendsToStrings?: boolean;
  /** The value of every register before its first operation. Default: the key is missing. */
  readonly initial?: string | undefined;
}

export interface Violation extends Conflict {
  readonly key: string;
}

export interface LinearizabilityFigures {
  readonly check: CheckResult;
  /** Counts of the keys checked and of their operations. */
  readonly keys: number;
  readonly operations: number;
  /** The first ones, at most `VIOLATIONS_MAX`. */
  readonly violations: readonly Violation[];
  /** Keys that ran out of budget or cannot be checked. */
  readonly undecided: readonly { readonly key: string; readonly reason: string }[];
}

/** Further failing keys are only counted. */
const VIOLATIONS_MAX = 5;

/** The check's answer on one key. */
type KeyAnswer =
  | { readonly kind: "linearizable" }
  | { readonly kind: "violation"; readonly explain: () => Conflict }
  | { readonly kind: "undecided"; readonly reason: string };

export function judgeLinearizability(
  all: readonly Operation[],
  options: LinearizabilityOptions = {},
): LinearizabilityFigures {
  const now = options.now ?? (() => performance.now());
  const { budgetMs = 30_000, statesMax = 1_000_000, initial, appendsToStrings = false } = options;
  const budget = { now, budgetMs, statesMax, deadline: now() + budgetMs };
  const keys = operationsByKey(all);
  const violations: Violation[] = [];
  const undecided: { key: string; reason: string }[] = [];
  let operations = 0;
  let failed = 0;
  for (const [key, ofKey] of keys) {
    operations += ofKey.length;
    const answer = judgeKey(withInitial(ofKey, initial), budget, appendsToStrings);
    if (answer.kind === "undecided") undecided.push({ key, reason: answer.reason });
    if (answer.kind !== "violation") continue;
    failed += 1;
    if (failed <= VIOLATIONS_MAX) violations.push({ key, ...answer.explain() });
  }
  const figures = { keys: keys.size, operations, violations, undecided };
  return { check: summarize(figures, failed), ...figures };
}

/** The initial value is a write that ended before the key's first operation began. */
function withInitial(operations: readonly Operation[], value?: string): readonly Operation[] {
  const [first] = operations;
  if (value === undefined || first === undefined) return operations;
  const at = operations.reduce((least, { invokedAt }) => Math.min(least, invokedAt), Infinity) - 1;
  const end = { kind: "ok", at, value: null } as const;
  const write = { op: -1, process: -1, f: "write", value, expected: null, invokedAt: at } as const;
  return [{ ...first, ...write, end }, ...operations];
}

export function operationsByKey(
  operations: readonly Operation[],
): ReadonlyMap<string, readonly Operation[]> {
  const keyed = operations.filter(({ f }) => f !== "ping");
  return groupBy(keyed, ({ key }) => key);
}

interface Budget {
  readonly now: () => number;
  readonly budgetMs: number;
  readonly deadline: number;
  readonly statesMax: number;
}

const DATA_TYPES = {
  register: { modelOf: registerModel, explain: explainRegister },
  list: { modelOf: listModel, explain: explainList },
  string: { modelOf: stringModel, explain: () => null },
} as const;

/** Null if no data type supports all the operations. */
function dataTypeOf(
  operations: readonly Operation[],
  appendsToStrings: boolean,
): keyof typeof DATA_TYPES | null {
  const used = new Set(operations.map(({ f }) => f));
  if (!used.has("append") && !used.has("list")) return "register";
  if (!used.has("read") && !used.has("write") && !used.has("cas")) return "list";
  return appendsToStrings && !used.has("list") ? "string" : null;
}

function judgeKey(
  operations: readonly Operation[],
  budget: Budget,
  appendsToStrings: boolean,
): KeyAnswer {
  const type = dataTypeOf(operations, appendsToStrings);
  if (type === null) return { kind: "undecided", reason: "it is used as a register and as a list" };
  if (type !== "string" && isPlainlyLinearizable(operations)) return { kind: "linearizable" };
  if (budget.now() >= budget.deadline) {
    const reason = `the budget of ${budget.budgetMs} ms for all keys ran out before this key`;
    return { kind: "undecided", reason };
  }
  const { modelOf, explain } = DATA_TYPES[type];
  const model = modelOf(operations);
  let states = 0;
  const result = search(model, () => {
    states += 1;
    // Asking the clock costs as much as a configuration.
    return states < budget.statesMax && (states % 256 !== 0 || budget.now() < budget.deadline);
  });
  switch (result.kind) {
    case "linearizable":
      return result;
    case "gave-up": {
      const spent = nameSpent(result.why === "memory", states, budget);
      const looked = `${states} configurations of its ${operations.length} operations`;
      return { kind: "undecided", reason: `${spent} ran out after ${looked}` };
    }
    case "violation":
      return {
        kind: "violation",
        explain: () =>
          explainDuplicate(operations) ??
          explain(model.steps, operations) ??
          explainSearch(result.blocked, states),
      };
    default:
      return unreachable(result);
  }
}

function nameSpent(isMemory: boolean, states: number, { budgetMs, statesMax }: Budget): string {
  if (isMemory) return "the memory for one key";
  if (states >= statesMax) return `the budget of ${statesMax} configurations for one key`;
  return `the budget of ${budgetMs} ms for all keys`;
}

function summarize(figures: Omit<LinearizabilityFigures, "check">, failed: number): CheckResult {
  const name = "linearizability";
  const { keys, operations, violations, undecided } = figures;
  const looked = `${counted(operations, "operation")} on ${counted(keys, "key")}`;
  const [violation] = violations;
  if (violation !== undefined) {
    const more = failed > 1 ? ` (and ${counted(failed - 1, "more key")})` : "";
    const open = undecided.length > 0 ? `, ${undecided.length} of them undecided` : "";
    const why = `${looked}${open}: key ${textOfId(violation.key)}${more}: ${violation.reason}`;
    return { name, verdict: "fail", why };
  }
  const [first] = undecided;
  if (first !== undefined) {
    const more = undecided.length > 1 ? ` (and ${counted(undecided.length - 1, "more key")})` : "";
    const why = `${looked}: key ${textOfId(first.key)}${more}: ${first.reason}`;
    return { name, verdict: "unknown", why };
  }
  if (operations === 0)
    return { name, verdict: "unknown", why: "the history has no operations to check" };
  return { name, verdict: "pass", why: `${looked}: every key has a valid order` };
}

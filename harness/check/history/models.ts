/** The models that `check --model` offers besides registers, each with its operations. */
import type { Checker } from "../checker.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { isList } from "../shared/values.ts";
import { bankChecker } from "../transactions/bank.ts";
import { listAppendChecker } from "../transactions/list-append.ts";
import { setChecker } from "../transactions/set.ts";
import { badHistory } from "./bad-history.ts";
import { type Entry, endOf, originOf, pairsOf } from "./entries.ts";

export type ModelName = "bank" | "set" | "list-append";

export const MODELS: Readonly<
  Record<ModelName, { readonly functions: readonly string[]; readonly checker: Checker }>
> = {
  bank: { functions: ["read", "transfer"], checker: bankChecker },
  set: { functions: ["add", "read"], checker: setChecker },
  "list-append": { functions: ["txn"], checker: listAppendChecker },
};

/** The advice for a history with a function that is not the chosen model's. */
export function modelHint(f: string): string {
  const found = Object.entries(MODELS).find(([, { functions }]) => functions.includes(f));
  return found === undefined || f === "read" ? "" : `; try --model ${found[0]}`;
}

/** Keys split a history into independent ones, which the checkers of these models would mix up. */
export const takesNoKeys = (model: ModelName): string =>
  `the model ${model} takes no keys; split the history by key`;

/**
 * Turns the entries of a Jepsen history into the operations of a model.
 * @throws HarnessError BAD_RECORD naming the line
 */
export function modelOperations(
  entries: readonly Entry[],
  name: string,
  model: ModelName,
): readonly AnyOperation[] {
  const { functions } = MODELS[model];
  return pairsOf(entries, name).map((pair) => {
    const { f, line, key, value } = pair.entry;
    if (!functions.includes(f)) {
      const why = `the model ${model} has :${functions.join(" and :")}, not :${f}${modelHint(f)}`;
      throw badHistory(name, line, why);
    }
    if (key !== undefined || (f === "read" && isList(value) && value.length > 0)) {
      throw badHistory(name, line, takesNoKeys(model));
    }
    const end = endOf(pair.completion, (entry) => entry.value);
    return { workload: model, f, key: "", value, expected: null, end, ...originOf(pair) };
  });
}

/** Turns the entries of a Jepsen history into the operations of a bank, a set or transactions. */
import type { Json } from "../../record/types.ts";
import type { AnyOperation, OperationEnd } from "../operations.ts";
import { badHistory } from "./bad-history.ts";
import { jsonOf } from "./jepsen-json.ts";
import { type Placed, pairsOf } from "./jepsen-pairs.ts";
import type { Entry } from "./jepsen-syntax.ts";
import { MODELS, type ModelName } from "./models.ts";

/** @throws HarnessError BAD_RECORD naming the line */
export function modelOperations(
  entries: readonly Entry[],
  name: string,
  model: ModelName,
): readonly AnyOperation[] {
  const functions: readonly string[] = MODELS[model].functions;
  return pairsOf(entries, name).map(({ entry, at, completion }) => {
    const { f, line, process } = entry;
    if (!functions.includes(f)) {
      throw badHistory(
        name,
        line,
        `the model ${model} has :${functions.join(" and :")}, not :${f}`,
      );
    }
    // Such keys split a history into independent ones, which these checkers would mix up.
    const isKeyed = model !== "list-append" && Array.isArray(entry.value) && entry.value.length > 0;
    if (isKeyed || entry.key !== undefined) {
      throw badHistory(name, line, `the model ${model} takes no keys; split the history by key`);
    }
    return {
      workload: model,
      op: at,
      line,
      process,
      f,
      key: "",
      value: jsonOf(entry.value),
      expected: null,
      role: "load",
      site: null,
      invokedAt: at,
      end: endOf(completion),
    };
  });
}

function endOf(completion: Placed | null): OperationEnd<Json> {
  if (completion === null || completion.entry.type === "info") return { kind: "info" };
  const { entry, at } = completion;
  if (entry.type === "fail") return { kind: "fail", at, error: "failed" };
  return { kind: "ok", at, value: jsonOf(entry.value) };
}

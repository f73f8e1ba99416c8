/** The models that `check --model` offers besides registers, each with its operations. */
import type { Checker } from "../checker.ts";
import { bankChecker } from "../transactions/bank.ts";
import { listAppendChecker } from "../transactions/list-append.ts";
import { setChecker } from "../transactions/set.ts";

export const MODELS = {
  bank: { functions: ["read", "transfer"], checker: bankChecker },
  set: { functions: ["add", "read"], checker: setChecker },
  "list-append": { functions: ["txn"], checker: listAppendChecker },
} as const satisfies Record<string, { functions: readonly string[]; checker: Checker }>;

export type ModelName = keyof typeof MODELS;

/** The advice for a history with a function that registers lack. */
export function modelHint(f: string): string {
  const found = Object.entries(MODELS).find(([, { functions }]) =>
    functions.some((it) => it === f),
  );
  return found === undefined ? "" : `; try --model ${found[0]}`;
}

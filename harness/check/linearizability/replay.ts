/** A fast path for keys without concurrent operations, which have only one possible order. */

import { unreachable } from "../../support/errors.ts";
import type { Operation } from "../shared/operations.ts";
import { listValue, registerValue } from "./models.ts";

/** True if the operations are sequential and consistent. False means the search must decide. */
export function isPlainlyLinearizable(operations: readonly Operation[]): boolean {
  let register: string | null = null;
  let list: string[] = [];
  let last = Number.NEGATIVE_INFINITY;
  for (const operation of operations) {
    const { f, end, invokedAt, value, expected } = operation;
    if (end.kind === "fail") continue;
    if (end.kind === "info" || invokedAt <= last) return false;
    last = end.at;
    switch (f) {
      case "write":
        register = value;
        break;
      case "cas":
        if (register !== expected) return false;
        register = value;
        break;
      case "append":
        list.push(value ?? "");
        break;
      case "delete":
        register = null;
        list = [];
        break;
      case "read":
        if (registerValue(operation) !== register) return false;
        break;
      case "list":
        if (!isSame(listValue(operation), list)) return false;
        break;
      case "ping":
        break;
      default:
        return unreachable(f);
    }
  }
  return true;
}

function isSame(left: readonly string[], right: readonly string[]): boolean {
  return left.length === right.length && left.every((text, index) => text === right[index]);
}

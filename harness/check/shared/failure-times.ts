/** Finds when clients noticed trouble. */
import type { Micros } from "../../record/types.ts";
import type { Operation } from "./operations.ts";

/** When the writes that did not succeed ended, in order. */
export function failureTimesOf(operations: readonly Operation[]): readonly Micros[] {
  return operations
    .flatMap(({ role, end, abandonedAt = [] }) => {
      if (role === "readback" || end.kind === "ok") return [];
      return end.kind === "fail" ? end.at : abandonedAt;
    })
    .sort((left, right) => left - right);
}

/** Lists what the checks of a request file have covered. */
import type { Coverage } from "../../record/coverage.ts";
import type { Operation } from "../shared/operations.ts";

/** Undefined for any other workload, and for a run that ended before its read-back. */
export function coverageOf(_operations: readonly Operation[]): Coverage | undefined {
  return undefined;
}

/** CI jobs get different processors, which can change a time without any change of the code. */
import { isSimulated } from "../../harness/record/beds.ts";
import type { Results, RunEntry } from "./summary.ts";

/** The distinct models. Simulated times do not depend on them. */
export function processorsIn(runs: readonly RunEntry[]): readonly string[] {
  const real = runs.filter(({ verdict }) => !isSimulated(verdict.bed));
  return [...new Set(real.flatMap(({ cpu }) => cpu ?? []))].sort();
}

/** Empty unless both sides recorded their processors, and those differ. */
export function processorNotes({ baseline, runs }: Results): readonly string[] {
  const before = baseline?.processors?.join(", ") ?? "";
  const after = processorsIn(runs).join(", ");
  if (before === "" || after === "" || before === after) return [];
  return [`The processor changed, which can change times: ${before} → ${after}.`];
}

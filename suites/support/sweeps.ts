/** Reads what `faultline limits` has stored in a test's folder. */
import { join } from "node:path";
import { loadSweep } from "../../chaos/experiments/limits/folder.ts";

/** The failed safety checks of the latest sweep. Throws if it has measured nothing. */
export function violationsIn(cwd: string): readonly string[] {
  const { measurements } = loadSweep(join(cwd, ".faultline/limits/latest"));
  if (measurements.length === 0) throw new Error("the sweep has no measurement");
  return measurements.flatMap(({ violations }) => violations);
}

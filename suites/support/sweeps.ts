/** Reads what `faultline limits` has stored in a test's folder. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { loadSweep } from "../../chaos/uses/distance/folder.ts";
import type { Curve } from "../../reports/limits/curves.ts";

/** The latest sweep's answer for its one distance, on which all its levels must agree. */
export function answerIn(cwd: string): string {
  const text = readFileSync(join(cwd, ".faultline/limits/latest/limits.json"), "utf8");
  const { curves } = JSON.parse(text) as { curves: readonly Curve[] };
  return [...new Set(curves.map(({ decision }) => decision?.answer))].join();
}

/** The failed safety checks of the latest sweep. Throws if it has measured nothing. */
export function violationsIn(cwd: string): readonly string[] {
  const { measurements } = loadSweep(join(cwd, ".faultline/limits/latest"));
  if (measurements.length === 0) throw new Error("the sweep has no measurement");
  return measurements.flatMap(({ violations }) => violations);
}

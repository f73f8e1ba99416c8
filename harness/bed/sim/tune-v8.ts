/**
 * V8's settings for a process that simulates. A run spreads its time over a thousand functions, so
 * with the defaults a quarter of the CPU time goes into compiling and recompiling them.
 */
import { setFlagsFromString } from "node:v8";

const FLAGS = [
  // At the default limit (920), inlining costs more than it saves.
  "--max-inlined-bytecode-size-cumulative=350",
  // Small functions are inlined into their callers, so compiling them early is wasted.
  "--max-bytecode-size-for-early-opt=0",
  // Twice the default. Functions see more of their inputs first, and are deoptimised less often.
  "--interrupt-budget=140000",
  // These passes take longer than they save.
  "--no-turbo-loop-peeling",
  "--no-turbo-store-elimination",
  "--no-turbo-move-optimization",
  "--no-turbo-splitting",
  // Disk blocks count towards the heap's limit. Each full collection that they trigger also drops
  // the optimised code of short-lived closures.
  "--heap-growing-percent=200",
  // The next run needs the hidden classes and the rare branches of this one again.
  "--retain-maps-for-n-gc=100",
  "--no-flush-bytecode",
];

/** Later versions compile in more tiers, and print an error for the flags that they have dropped. */
let isDue = process.versions.node.startsWith("20.");

/** Applies to the whole process. */
export function tuneV8(): void {
  if (isDue) for (const flag of FLAGS) setFlagsFromString(flag);
  isDue = false;
}

/** Sets V8 flags that speed up a process that runs many simulations. `createWorld` calls it. */
import { setFlagsFromString } from "node:v8";
import { CHEAP_JIT, flagsFor } from "../../../node/core/jit-flags.ts";

const FLAGS = [
  ...CHEAP_JIT,
  // Twice the default. Functions see more of their inputs first, and are deoptimised less often.
  "--interrupt-budget=140000",
  // Disk blocks count towards the heap's limit. Each full collection that they trigger also drops
  // the optimised code of short-lived closures.
  "--heap-growing-percent=200",
  // The next run needs the hidden classes and the rare branches of this one again.
  "--retain-maps-for-n-gc=100",
  "--no-flush-bytecode",
];

let isTuned = false;

/** Applies to the whole process. */
export function tuneV8(): void {
  if (!isTuned) for (const flag of flagsFor(process.versions.node, FLAGS)) setFlagsFromString(flag);
  isTuned = true;
}

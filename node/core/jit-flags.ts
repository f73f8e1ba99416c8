/**
 * V8 flags that shorten the warm-up of Faultline's processes, whose time is spread over many small
 * functions. Launchers pass a list through `flagsFor`.
 */

/** With the defaults, a quarter of a short run's CPU time goes into compiling. */
export const CHEAP_JIT = [
  // At the default limit (920), inlining costs more than it saves.
  "--max-inlined-bytecode-size-cumulative=300",
  // Small functions are inlined into their callers, so compiling them early is wasted.
  "--max-bytecode-size-for-early-opt=0",
  // These passes take longer than they save.
  "--no-turbo-loop-peeling",
  "--no-turbo-store-elimination",
  "--no-turbo-move-optimization",
  "--no-turbo-splitting",
] as const;

/**
 * For processes whose latency is measured. Under the default load they are optimised within the
 * warm-up. With the default budget that takes four seconds, and writes are three times slower.
 */
export const EARLY_JIT = [...CHEAP_JIT, "--interrupt-budget=4000"] as const;

/** Later versions of Node compile in more tiers, and print an error for flags that they dropped. */
export function flagsFor(nodeVersion: string, flags: readonly string[]): readonly string[] {
  return nodeVersion.startsWith("20.") ? flags : [];
}

/**
 * Seeded random choices for the generators of random fault plans. Each decision calls `planDraws`
 * with a name of its own, and so gets an independent stream.
 */
import { forkRandom } from "./forked-random.ts";

/**
 * Random draws for one purpose. Renaming the purpose changes every seed's plan, but adding draws
 * for another purpose does not.
 */
export interface PlanDraws {
  /** Uniform whole number; both bounds are possible. */
  between(min: number, max: number): number;
  /** True in `perMille` of 1,000 draws. */
  chance(perMille: number): boolean;
  pick<T>(values: readonly [T, ...T[]]): T;
}

export function planDraws(seed: number, purpose: string): PlanDraws {
  const random = forkRandom(seed, `swarm/${purpose}`);
  return {
    between: (min, max) => min + random.below(max - min + 1),
    chance: (perMille) => random.below(1_000) < perMille,
    pick: (values) => values[random.below(values.length)] ?? values[0],
  };
}

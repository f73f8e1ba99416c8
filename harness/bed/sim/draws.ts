/**
 * Seeded random numbers for the simulator. Each component forks its own stream by name, so that
 * drawing more numbers in one does not change what the others get.
 */
import { forkRandom } from "../../workload/random/forked-random.ts";

/** One named stream of random numbers. */
export type Draws = ReturnType<typeof forkDraws>;

export function forkDraws(seed: number, purpose: string) {
  const random = forkRandom(seed, `sim/${purpose}`);
  const below = (count: number): number => random.below(count);
  const word = (): string => below(0x1_0000_0000).toString(16).padStart(8, "0");
  return {
    below,
    /** Uniform whole number; both bounds are possible. */
    between: (min: number, max: number): number => min + below(max - min + 1),
    /** True in `perMille` of 1,000 draws. */
    chance: (perMille: number): boolean => below(1_000) < perMille,
    /** 32 hexadecimal digits. */
    id: (): string => Array.from({ length: 4 }, word).join(""),
  };
}

/**
 * Seeded random streams. Callers get one from `forkRandom`, so that a seed replays a run's choices.
 */
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";
import { invariant } from "../../../node/core/invariant.ts";

/** A stream of random numbers. */
export interface Random {
  /** Uniform integer from 0 to `count` − 1. At most 2³² values. */
  below(count: number): number;
}

const VALUES = 2 ** 32;
const SIGN = 0x8000_0000;

/**
 * Returns a separate stream per purpose, so that adding a draw to one does not shift the others.
 */
export function forkRandom(seed: number, purpose: string): Random {
  const source = xoroshiro128plus(hash(`${seed}/${purpose}`));
  return {
    // Yields the same values as pure-rand's `uniformInt` without its floating-point division per
    // call. The simulator draws at every step.
    below(count) {
      invariant(count >= 1 && count <= VALUES, "a draw has one to 2³² possible values");
      for (;;) {
        const drawn = (source.next() ^ SIGN) >>> 0;
        if (count === VALUES) return drawn;
        // Reject values beyond the last whole multiple of `count`, to avoid modulo bias.
        const isEven = drawn < VALUES - count || drawn < VALUES - (VALUES % count);
        if (isEven) return drawn % (count >>> 0);
      }
    },
  };
}

/** FNV-1a with 32 bits. */
function hash(text: string): number {
  let sum = 0x811c9dc5;
  for (let index = 0; index < text.length; index += 1) {
    sum = Math.imul(sum ^ text.charCodeAt(index), 0x01000193);
  }
  return sum | 0;
}

/**
 * The chain: a running checksum over the effects of a VM's logged inputs (entries). In lockstep,
 * the two hosts compare their chains to detect that their VMs have diverged.
 *
 * Each step is injective on the state, so equal input never cancels an earlier difference. It uses
 * two 32-bit lanes, since a JavaScript integer has only 53 bits.
 */
import { crc32 } from "node:zlib";

/** A checksum is reported after each entry whose number is a multiple of this. */
export const CHAIN_EVERY = 64;
/** Input up to this length is mixed inline, which is faster than calling `crc32`. */
const INLINE_MAX = 64;
const LOW_SUM_BITS = 2 ** 32;
const HIGH_SUM_MASK = 0x1f_ffff;

export type Chain = ReturnType<typeof createChain>;

export type ChainState = readonly [number, number];

export function createChain(from: ChainState) {
  let [a, b] = from;

  function mix(word: number): void {
    a = Math.imul(a ^ word, 0x9e37_79b1);
    a ^= a >>> 15;
    b = Math.imul(b ^ word, 0x85eb_ca6b);
    b ^= b >>> 13;
  }

  /** Mixes in a whole number up to 2^53. */
  function add(value: number): void {
    mix(value | 0);
    mix((value / LOW_SUM_BITS) | 0);
  }

  return {
    add,
    addBytes(bytes: Uint8Array): void {
      mix(bytes.length);
      if (bytes.length > INLINE_MAX) mix(crc32(bytes));
      else for (const byte of bytes) mix(byte);
    },
    /** Below 2^53. */
    sum: (): number => (b & HIGH_SUM_MASK) * LOW_SUM_BITS + (a >>> 0),
    /** Two whole numbers. */
    state: (): ChainState => [a, b],
  };
}

/** The schema of a limit on divergence: a number of blocks, or a size. */
import { type Quantity, quantity } from "../../harness/support/input/quantities.ts";
import { ambiguityIn } from "../../harness/support/input/separators.ts";
import { BLOCK_SIZE } from "../../node/core/units.ts";

const PATTERN = String.raw`^(?:(\d+)(?: ?blocks?)?|(\d+(?:\.\d+)?) ?(?:([kKMG])(i)?)?B)$`;

/** A size allows the whole blocks that fit in it. */
function readBlocks(text: string): number | null {
  const [, blocks, size, prefix, binary] = RegExp(PATTERN).exec(text) ?? [];
  if (blocks !== undefined) return Number(blocks);
  if (size === undefined || ambiguityIn(text) !== null) return null;
  const power = prefix === undefined ? 0 : "KMG".indexOf(prefix.toUpperCase()) + 1;
  return Math.floor((Number(size) * (binary === undefined ? 1_000 : 1_024) ** power) / BLOCK_SIZE);
}

export const blockCount: Quantity = quantity({
  read: readBlocks,
  min: 0,
  max: Number.MAX_SAFE_INTEGER,
  whole: true,
  expected: "a number of 4 KiB blocks such as 100, or a size such as 2MiB",
  pattern: PATTERN,
});

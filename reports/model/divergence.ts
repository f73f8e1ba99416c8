/** Words for the divergence of the copies over time. */

import { BLOCK_BYTES } from "../../harness/check/disk/disk-image.ts";
import type { Divergence } from "../../harness/record/types.ts";
import type { Fact } from "./fact.ts";
import { counted, formatMs, whole } from "./format.ts";

/** `44 KiB`, `1.5 MiB`. */
export function sizeOfBlocks(blocks: number): string {
  const kib = (blocks * BLOCK_BYTES) / 1_024;
  if (kib < 1_024) return `${whole(kib)} KiB`;
  const mib = kib / 1_024;
  return mib < 1_024 ? `${mib.toFixed(1)} MiB` : `${(mib / 1_024).toFixed(1)} GiB`;
}

/** Null for a run without a curve. */
export function peakDivergence(divergence: Divergence): Fact | null {
  const { peakBlocks, peakWrites = null, durationMs = 0, endBlocks = 0 } = divergence;
  if (peakBlocks === undefined) return null;
  const label = "divergence";
  if (peakBlocks === 0)
    return { label, value: "0 blocks", detail: "the copies differed only by writes in flight" };
  const bound = divergence.hasUncountedWrites === true ? "at least " : "";
  const brief = `${counted(endBlocks, "block")} when the load ended`;
  const parts = [
    sizeOfBlocks(peakBlocks),
    ...(peakWrites === null || (peakWrites === 0 && bound !== "")
      ? []
      : [`${bound}${counted(peakWrites, "acknowledged write")} on one side only`]),
    `the copies differed for ${formatMs(durationMs)}`,
    brief,
  ];
  return { label, value: `peak ${counted(peakBlocks, "block")}`, detail: parts.join("; "), brief };
}

/** Makes the image of a formatted disk on which no host has started, but which is not empty. */
import { crc32 } from "node:zlib";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import { createStore } from "../../../../node/core/disk/store.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { HostConfig } from "../../../../node/core/pair/contract/contract.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { SparseBytes } from "../../../bed/sim/sparse-bytes.ts";

/** @param blocks how many blocks at the end of the first.id hold data */
export function usedDisk({ cluster, host, vm, volumes }: HostConfig, blocks: number): SparseBytes {
  const image = new SparseBytes();
  const data = new Uint8Array(BLOCK_SIZE).fill(1);
  const raw = {
    get size(): number {
      return image.size;
    },
    read: (offset: number, length: number): Uint8Array => image.read(offset, length),
    // All blocks share one buffer. The store reuses its others.
    write: (offset: number, bytes: Uint8Array): void =>
      image.write(offset, bytes === data ? data : new Uint8Array(bytes)),
  };
  const store = createStore(raw, crc32, { cluster, host, vm, volumes });
  const opened = store.open();
  const [first] = volumes;
  invariant(opened.ok && first !== undefined && blocks <= first.blocks, "a blank disk has room");
  opened.finishFormat?.();
  const block = { op: "block", volume: first.id, data, sum: sumOfBlock(data) } as const;
  store.apply(
    Array.from({ length: blocks }, (_, index) => ({ ...block, lba: first.blocks - 1 - index })),
  );
  return image;
}

/**
 * Opens a host's disk, and makes what it holds durable before the host trusts it. host-disk.ts
 * calls `loadDisk` at the start and after a disk failure.
 */
import { filledBlocks } from "../core/disk/format.ts";
import { type DiskIdentity, layoutOf, type VmLayout } from "../core/disk/layout.ts";
import type { DiskContents } from "../core/disk/ops.ts";
import { writtenRuns } from "../core/disk/read-range.ts";
import type { DiskStore } from "../core/disk/store.ts";
import { BLOCK_SIZE, BLOCKS_PER_EXTENT } from "../core/units.ts";
import { attempt } from "../ports/disk.ts";
import type { FileDevice } from "./file-device.ts";

export type Loaded = { readonly contents: DiskContents } | { readonly error: string };

/** Rewritten blocks stay in memory until a flush: 16 MiB. */
const BLOCKS_PER_FLUSH = 4_096;

export async function loadDisk(
  device: FileDevice,
  store: DiskStore,
  owner: DiskIdentity,
): Promise<Loaded> {
  const unreadable = ({ error }: { error: string }): Loaded => ({
    error: `the disk cannot be read: ${error}`,
  });
  const opened = attempt(() => store.open());
  if ("error" in opened) return unreadable(opened);
  if (!opened.ok) return { error: `${opened.code}: ${opened.why}` };
  const { contents, finishFormat } = opened;
  const flush = (): Promise<string | null> => new Promise((resolve) => device.flush(resolve));
  const turns =
    finishFormat === null
      ? rewriteLastFlush(device, store, layoutOf(owner), contents)
      : [].values();
  let error: string | null = null;
  for (let isDone = false; !isDone && error === null; error = await flush()) {
    const turn = attempt(() => turns.next());
    if ("error" in turn) return unreadable(turn);
    isDone = turn.done === true;
  }
  if (error === null && finishFormat !== null) {
    finishFormat();
    error = await flush();
  }
  return error === null ? { contents } : { error: `the first flush failed: ${error}` };
}

/**
 * Rewrites everything that the previous process's last flush may have covered. After a failed
 * flush, the kernel marks the unwritten pages clean. A later process then reads them and flushes
 * without an error, although the medium holds other data.
 *
 * This covers all metadata, and the `warm` extents: those whose bit is set in the write-intent log.
 * It covers all data if this copy of the disk accepts blocks without intent bits. It yields
 * whenever a flush is due.
 */
function* rewriteLastFlush(
  device: FileDevice,
  store: DiskStore,
  layout: VmLayout,
  { page, intents }: DiskContents,
): Generator<void> {
  const isAll = page === null || page.copy === "inconsistent";
  let end = 0;
  let written = 0;
  for (const { volume, blocks, data } of layout.volumes) {
    for (const { offset, bytes } of filledBlocks(device, end, data)) {
      device.write(offset, bytes);
      if (++written % BLOCKS_PER_FLUSH === 0) yield;
    }
    end = data + BLOCK_SIZE * blocks;
    const warm = Array.from(intents.get(volume) ?? [], (extent) => extent * BLOCKS_PER_EXTENT).map(
      (first) => ({ first, count: Math.min(BLOCKS_PER_EXTENT, blocks - first) }),
    );
    for (const { first, count } of isAll ? writtenRuns(store.sumsOf(volume)) : warm) {
      const from = data + BLOCK_SIZE * first;
      const run = device.read(from, BLOCK_SIZE * count);
      for (let at = 0; at < run.length; at += BLOCK_SIZE) {
        device.write(from + at, run.subarray(at, at + BLOCK_SIZE));
        if (++written % BLOCKS_PER_FLUSH === 0) yield;
      }
    }
  }
}

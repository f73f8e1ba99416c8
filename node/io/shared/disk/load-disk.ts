/**
 * Opens a host's disk, and makes what it holds durable before the host trusts it. host-disk.ts
 * calls `loadDisk` at the start and after a disk failure.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import { eachFilledBlock } from "../../../core/disk/format.ts";
import { type DiskIdentity, layoutOf, type VmLayout } from "../../../core/disk/layout.ts";
import type { DiskContents } from "../../../core/disk/ops.ts";
import { writtenRuns } from "../../../core/disk/read-range.ts";
import type { ChangedSector } from "../../../core/disk/sectors.ts";
import type { DiskStore } from "../../../core/disk/store.ts";
import { BLOCK_SIZE, BLOCKS_PER_EXTENT } from "../../../core/units.ts";
import { attempt } from "../../../ports/disk.ts";
import type { FileDevice } from "./file-device.ts";

export type Loaded = { readonly contents: DiskContents } | { readonly error: string };

/** Rewritten blocks stay in memory until a flush: 4 MiB. */
const BLOCKS_PER_FLUSH = 1_024;
/** A VM may be running meanwhile, and each of its reads and writes waits for a turn to end. */
const TURN_MS = 2;

export async function loadDisk(
  device: FileDevice,
  store: DiskStore,
  owner: DiskIdentity,
): Promise<Loaded> {
  const unreadable = ({ error }: { error: string }): Loaded => ({
    error: `the disk cannot be read: ${error}`,
  });
  const opened = await inTurns(store.openInTurns());
  if ("error" in opened) return unreadable(opened);
  if (!opened.ok) return { error: `${opened.code}: ${opened.why}` };
  const { contents, finishFormat } = opened;
  const flush = (): Promise<string | null> => new Promise((resolve) => device.flush(resolve));
  if (finishFormat === null) {
    const failure = await inTurns(rewriteLastFlush(device, store, layoutOf(owner), contents));
    if (failure !== undefined) return unreadable(failure);
  }
  let error = await flush();
  if (error === null && finishFormat !== null) {
    finishFormat();
    error = await flush();
  }
  return error === null ? { contents } : { error: `the first flush failed: ${error}` };
}

/** Runs a task in short turns. The task may yield a promise, to wait for it. */
async function inTurns<Result>(
  task: Generator<unknown, Result>,
): Promise<Result | { readonly error: string }> {
  let turnEnd = performance.now() + TURN_MS;
  for (;;) {
    const step = attempt(() => task.next());
    if ("error" in step) return step;
    if (step.done === true) return step.value;
    if (step.value === undefined && performance.now() < turnEnd) continue;
    await (step.value instanceof Promise ? step.value : nextTurn());
    turnEnd = performance.now() + TURN_MS;
  }
}

/**
 * Rewrites everything that the previous process's last flush may have covered. After a failed
 * flush, the kernel marks the unwritten pages clean. A later process then reads them and flushes
 * without an error, although the medium holds other data.
 *
 * This covers all metadata, and the `warm` extents: those whose bit is set in the write-intent log.
 * It covers all data if this copy of the disk accepts blocks without intent bits. A flush that
 * fails here also fails the last one, which the caller makes.
 */
function* rewriteLastFlush(
  device: FileDevice,
  store: DiskStore,
  layout: VmLayout,
  { page, intents }: DiskContents,
): Generator<unknown, undefined> {
  const isAll = page === null || page.copy === "inconsistent";
  let end = 0;
  let unflushed = 0;
  const rewrite = ({ offset, bytes }: ChangedSector): void => {
    // Filling a truncated file would make its lost blocks look like torn writes.
    if (offset + bytes.length > device.size) return;
    device.write(offset, bytes);
    unflushed += 1;
  };
  const flushIfDue = (): Promise<unknown> | undefined => {
    if (unflushed < BLOCKS_PER_FLUSH) return undefined;
    unflushed = 0;
    return new Promise((resolve) => device.flush(resolve));
  };
  for (const { volume, blocks, sums, data } of layout.volumes) {
    // The table of a large volume is mostly empty, and has just been read.
    for (const [from, to] of [[end, sums] as const, ...store.sumsOf(volume).filledRanges()])
      for (const _ of eachFilledBlock(device, from, to, rewrite)) yield flushIfDue();
    end = data + BLOCK_SIZE * blocks;
    const warm = Array.from(intents.get(volume) ?? [], (extent) => extent * BLOCKS_PER_EXTENT).map(
      (first) => ({ first, count: Math.min(BLOCKS_PER_EXTENT, blocks - first) }),
    );
    for (const { first, count } of isAll ? writtenRuns(store.sumsOf(volume)) : warm) {
      const from = data + BLOCK_SIZE * first;
      const run = device.read(from, BLOCK_SIZE * count);
      for (let at = 0; at < run.length; at += BLOCK_SIZE) {
        rewrite({ offset: from + at, bytes: run.subarray(at, at + BLOCK_SIZE) });
      }
      yield flushIfDue();
    }
  }
}

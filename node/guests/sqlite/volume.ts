/**
 * Byte access to volume 0. The database file takes its first three quarters, and the write-ahead
 * log (WAL) the rest. The block written last is buffered, since a WAL frame is written in pieces.
 */
import { block_count, block_read, block_write, flush } from "../abi";

const BLOCK: u32 = 4096;
const READ_BLOCK = memory.data(BLOCK, 16);
const DIRTY_BLOCK = memory.data(BLOCK, 16);
/** The address of the buffered block plus one, or 0 for none. */
const DIRTY = memory.data(4, 4);
const IS_SYNC_DEFERRED = memory.data(1);

export function walBytes(): i64 {
  return <i64>(block_count(0) >> 2) * BLOCK;
}

export function databaseBytes(): i64 {
  return <i64>block_count(0) * BLOCK - walBytes();
}

export function readVolume(offset: i64, target: usize, length: u32): void {
  while (length > 0) {
    const lba = <i32>(offset / BLOCK);
    const within = <u32>(offset % BLOCK);
    const count = min(length, BLOCK - within);
    const isDirty = load<i32>(DIRTY) == lba + 1;
    if (!isDirty) block_read(0, lba, READ_BLOCK);
    memory.copy(target, (isDirty ? DIRTY_BLOCK : READ_BLOCK) + within, count);
    offset += count;
    target += count;
    length -= count;
  }
}

export function writeVolume(offset: i64, source: usize, length: u32): void {
  while (length > 0) {
    const lba = <i32>(offset / BLOCK);
    const within = <u32>(offset % BLOCK);
    const count = min(length, BLOCK - within);
    if (load<i32>(DIRTY) != lba + 1) {
      writeBack();
      if (count < BLOCK) block_read(0, lba, DIRTY_BLOCK);
      store<i32>(DIRTY, lba + 1);
    }
    memory.copy(DIRTY_BLOCK + within, source, count);
    offset += count;
    source += count;
    length -= count;
  }
}

function writeBack(): void {
  if (load<i32>(DIRTY) != 0) block_write(0, load<i32>(DIRTY) - 1, DIRTY_BLOCK);
  store<i32>(DIRTY, 0);
}

/**
 * Unlike fsync, this returns at once. No client can tell: the host orders later writes after the
 * flush, and holds later replies until it is durable.
 */
export function syncVolume(): void {
  writeBack();
  flush();
  store<bool>(IS_SYNC_DEFERRED, false);
}

/** Call `completeSync` before any reply, and before any write that must not overtake this sync. */
export function deferSync(): void {
  store<bool>(IS_SYNC_DEFERRED, true);
}

export function completeSync(): void {
  if (load<bool>(IS_SYNC_DEFERRED)) syncVolume();
  else writeBack();
}

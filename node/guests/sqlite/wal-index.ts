/** The memory and locks that connections share in WAL mode: https://sqlite.org/walformat.html */
import { malloc, SQLITE_BUSY, SQLITE_NOMEM, SQLITE_OK } from "./api";

const UNLOCK = 1;
const EXCLUSIVE = 8;
const LOCKS = 8;
const WRITE_LOCK = 0;
/** A region indexes 4,096 frames, so these cover the WAL of the largest volume. */
const REGIONS_MAX = 64;

const REGIONS = memory.data(4 * REGIONS_MAX, 4);
/** For each lock, the number of shared holders, or -1 while it is held exclusively. */
const HOLDERS = memory.data(4 * LOCKS, 4);

/** SQLite's `sqlite3_file`, followed by this guest's fields. */
@unmanaged
export class File {
  methods: usize;
  /** Bit mask of the locks that this connection holds. */
  held: u32;
  isWal: bool;
}

export function isWriteLocked(): bool {
  return holdersOf(WRITE_LOCK) != 0;
}

export function shmMap(_file: File, region: i32, bytes: i32, mayExtend: i32, out: usize): i32 {
  if (region >= REGIONS_MAX) return SQLITE_NOMEM;
  const slot = REGIONS + 4 * region;
  if (load<usize>(slot) == 0 && mayExtend != 0) {
    const at = malloc(bytes);
    if (at == 0) return SQLITE_NOMEM;
    memory.fill(at, 0, bytes);
    store<usize>(slot, at);
  }
  store<usize>(out, load<usize>(slot));
  return SQLITE_OK;
}

export function shmLock(file: File, first: i32, count: i32, flags: i32): i32 {
  if (flags & UNLOCK) {
    for (let lock = first; lock < first + count; lock++) release(file, lock);
    return SQLITE_OK;
  }
  const isExclusive = (flags & EXCLUSIVE) != 0;
  for (let lock = first; lock < first + count; lock++) {
    if (isExclusive ? holdersOf(lock) != 0 : holdersOf(lock) < 0) return SQLITE_BUSY;
  }
  for (let lock = first; lock < first + count; lock++) {
    if (file.held & (1 << lock)) continue;
    store<i32>(HOLDERS + 4 * lock, isExclusive ? -1 : holdersOf(lock) + 1);
    file.held |= 1 << lock;
  }
  return SQLITE_OK;
}

export function shmBarrier(_file: File): void {}

/** The regions stay, since the guest's own connection never closes. */
export function shmUnmap(file: File, _mayDelete: i32): i32 {
  return shmLock(file, 0, LOCKS, UNLOCK);
}

function release(file: File, lock: i32): void {
  if (file.held & (1 << lock)) store<i32>(HOLDERS + 4 * lock, max(0, holdersOf(lock) - 1));
  file.held &= ~(1 << lock);
}

function holdersOf(lock: i32): i32 {
  return load<i32>(HOLDERS + 4 * lock);
}

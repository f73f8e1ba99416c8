/**
 * SQLite's file system (https://sqlite.org/vfs.html): one database and its WAL, at fixed places on
 * the volume. It has no metadata of its own, so SQLite's recovery is the only one after a crash.
 */
import { random, wall } from "../abi";
import {
  SQLITE_BUSY,
  SQLITE_CANTOPEN,
  SQLITE_FULL,
  SQLITE_NOTFOUND,
  SQLITE_OK,
  sqlite3_vfs_register,
} from "./api";
import { cString, lengthOf } from "./bytes";
import {
  completeSync,
  databaseBytes,
  deferSync,
  readVolume,
  syncVolume,
  walBytes,
  writeVolume,
} from "./volume";
import { File, shmBarrier, shmLock, shmMap, shmUnmap } from "./wal-index";

export const DATABASE = "main";
export const PAGE_BYTES = 4096;

const OPEN_MAIN_DB = 0x100;
const OPEN_WAL = 0x80000;
const LOCK_SHARED = 1;
/** A torn write changes no byte outside the written range, because sectors are atomic. */
const POWERSAFE_OVERWRITE = 0x1000;
const SECTOR_BYTES = 512;
const PATH_BYTES_MAX = 64;
/** Both headers fit. A database has its number of pages at offset 28. */
const HEADER_BYTES = 32;
/** 1970-01-01 as a Julian day, in milliseconds. */
const UNIX_EPOCH: i64 = 210_866_760_000_000;

const VFS = memory.data(4 * 22, 4);
const METHODS = memory.data(4 * 19, 4);
const NAME = memory.data<u8>([0x76, 0x6d, 0]);
const HEADER = memory.data(HEADER_BYTES, 4);
const ZEROS = memory.data(HEADER_BYTES);
/** The last write was to a frame of the WAL. */
const IS_APPENDING = memory.data(1);
const IS_SHARED = memory.data(1);

export function registerVfs(): i32 {
  describeFile();
  setField(VFS, 0, 2); // iVersion
  setField(VFS, 1, offsetof<File>());
  setField(VFS, 2, PATH_BYTES_MAX);
  setField(VFS, 4, <u32>NAME);
  setField(VFS, 6, open.index);
  setField(VFS, 7, remove.index);
  setField(VFS, 8, access.index);
  setField(VFS, 9, fullPathname.index);
  setField(VFS, 14, randomness.index);
  setField(VFS, 15, sleep.index);
  setField(VFS, 18, currentTime.index);
  return sqlite3_vfs_register(VFS, 1);
}

/** Refuses exclusive locks from now on, so that no client can leave WAL mode. */
export function shareDatabase(): void {
  store<bool>(IS_SHARED, true);
}

function describeFile(): void {
  setField(METHODS, 0, 2); // iVersion
  setField(METHODS, 1, closeFile.index);
  setField(METHODS, 2, read.index);
  setField(METHODS, 3, write.index);
  setField(METHODS, 4, truncate.index);
  setField(METHODS, 5, sync.index);
  setField(METHODS, 6, fileSize.index);
  setField(METHODS, 7, lock.index);
  setField(METHODS, 8, unlock.index);
  setField(METHODS, 9, checkReservedLock.index);
  setField(METHODS, 10, fileControl.index);
  setField(METHODS, 11, sectorSize.index);
  setField(METHODS, 12, deviceCharacteristics.index);
  setField(METHODS, 13, shmMap.index);
  setField(METHODS, 14, shmLock.index);
  setField(METHODS, 15, shmBarrier.index);
  setField(METHODS, 16, shmUnmap.index);
}

function setField(struct: usize, field: i32, value: u32): void {
  store<u32>(struct + 4 * field, value);
}

function open(_vfs: usize, name: usize, file: File, flags: i32, outFlags: usize): i32 {
  file.methods = 0;
  file.held = 0;
  file.isWal = (flags & OPEN_WAL) != 0;
  if (!file.isWal && !((flags & OPEN_MAIN_DB) != 0 && isNamed(name, DATABASE))) {
    return SQLITE_CANTOPEN;
  }
  file.methods = METHODS;
  if (outFlags != 0) store<i32>(outFlags, flags);
  return SQLITE_OK;
}

/** SQLite deletes only journals, which cannot be opened, and the WAL of its last connection. */
function remove(_vfs: usize, _name: usize, _syncFolder: i32): i32 {
  return SQLITE_OK;
}

function access(_vfs: usize, name: usize, _flags: i32, out: usize): i32 {
  store<i32>(out, <i32>(isNamed(name, "main-wal") && databaseSize() > 0));
  return SQLITE_OK;
}

function fullPathname(_vfs: usize, name: usize, capacity: u32, out: usize): i32 {
  if (lengthOf(name) >= capacity) return SQLITE_CANTOPEN;
  memory.copy(out, name, lengthOf(name) + 1);
  return SQLITE_OK;
}

function randomness(_vfs: usize, length: i32, out: usize): i32 {
  random(out, length);
  return length;
}

/** Nothing else runs during a call, so waiting cannot help. */
function sleep(_vfs: usize, microseconds: i32): i32 {
  return microseconds;
}

function currentTime(_vfs: usize, out: usize): i32 {
  store<i64>(out, UNIX_EPOCH + wall() / 1_000);
  return SQLITE_OK;
}

function closeFile(_file: File): i32 {
  return SQLITE_OK;
}

function read(file: File, target: usize, length: i32, offset: i64): i32 {
  if (offset + length > capacityOf(file)) memory.fill(target, 0, length);
  else readVolume(startOf(file) + offset, target, length);
  return SQLITE_OK;
}

function write(file: File, source: usize, length: i32, offset: i64): i32 {
  if (offset + length > capacityOf(file)) return SQLITE_FULL;
  store<bool>(IS_APPENDING, file.isWal && offset >= HEADER_BYTES);
  if (!load<bool>(IS_APPENDING)) completeSync();
  writeVolume(startOf(file) + offset, source, length);
  return SQLITE_OK;
}

/** A WAL without a header is empty. A database's size follows from its header. */
function truncate(file: File, size: i64): i32 {
  return file.isWal && size == 0 ? write(file, ZEROS, HEADER_BYTES, 0) : SQLITE_OK;
}

/**
 * Group commit: further frames may overtake a commit's sync, because their chained checksums make
 * recovery keep a prefix. The WAL's header and the database's pages may not.
 */
function sync(file: File, _flags: i32): i32 {
  if (file.isWal && load<bool>(IS_APPENDING)) deferSync();
  else syncVolume();
  return SQLITE_OK;
}

/** The WAL has its full size: recovery stops at the first frame with a wrong salt or checksum. */
function fileSize(file: File, out: usize): i32 {
  store<i64>(out, file.isWal ? walBytes() : databaseSize());
  return SQLITE_OK;
}

function lock(_file: File, level: i32): i32 {
  return level > LOCK_SHARED && load<bool>(IS_SHARED) ? SQLITE_BUSY : SQLITE_OK;
}

function unlock(_file: File, _level: i32): i32 {
  return SQLITE_OK;
}

function checkReservedLock(_file: File, out: usize): i32 {
  store<i32>(out, 0);
  return SQLITE_OK;
}

function fileControl(_file: File, _operation: i32, _argument: usize): i32 {
  return SQLITE_NOTFOUND;
}

function sectorSize(_file: File): i32 {
  return SECTOR_BYTES;
}

function deviceCharacteristics(_file: File): i32 {
  return POWERSAFE_OVERWRITE;
}

/** Only a blank volume has size 0, so SQLite reports other data instead of overwriting it. */
export function databaseSize(): i64 {
  readVolume(0, HEADER, HEADER_BYTES);
  if (memory.compare(HEADER, ZEROS, HEADER_BYTES) == 0) return 0;
  const pages = <i64>max<u32>(1, bswap<u32>(load<u32>(HEADER, 28)));
  return min(pages * PAGE_BYTES, databaseBytes());
}

function startOf(file: File): i64 {
  return file.isWal ? databaseBytes() : 0;
}

function capacityOf(file: File): i64 {
  return file.isWal ? walBytes() : databaseBytes();
}

function isNamed(name: usize, text: string): bool {
  const length = <u32>text.length;
  return lengthOf(name) == length && memory.compare(name, cString(text), length) == 0;
}

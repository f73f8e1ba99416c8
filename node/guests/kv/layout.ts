/**
 * The layout of linear memory. All state is here, because globals are outside linear memory and
 * would be lost when it is copied to a fresh instance. Fixed-size areas come first. Those that
 * scale with the memory come last, at addresses stored in the header.
 */
export const LAYOUT_VERSION: u32 = 2;
export const MAGIC: u32 = 0x564b4c46; // "FLKV"

export const BLOCK_BYTES: u32 = 4096;
/** The longest command on the wire, including headers. */
export const COMMAND_BYTES_MAX: u32 = 0x10000;
export const ARGUMENTS_MAX: u32 = 8192;
export const KEY_BYTES_MAX: u32 = 512;
export const VALUE_BYTES_MAX: u32 = 32768;

/** The compiler places its constants below this address. */
export const HEADER: usize = 0x10000;
/** Packed names and arities of the commands. */
export const COMMANDS: usize = HEADER + 0x400;
/** Scratch within one call: the digits of a number, a line for the console. */
export const DIGITS: usize = HEADER + 0x800;
export const DIGITS_BYTES: u32 = 0x800;
export const SESSIONS: usize = HEADER + 0x1000;
export const SESSIONS_MAX: u32 = 256;
export const SESSION_BYTES: usize = 200;
/** Content of the log's last block, so far. */
export const TAIL: usize = SESSIONS + <usize>SESSIONS_MAX * SESSION_BYTES;
/** Scratch within one call: one block. */
export const BLOCK: usize = TAIL + 0x1000;
/** Scratch within one call: address and length of each argument of a command. */
export const ARGUMENTS: usize = BLOCK + 0x1000;
/** Extra argument slots after a command's own, for log records that differ from the command. */
export const SPARE: u32 = ARGUMENTS_MAX;
const SPARES: u32 = 32;
/**
 * Scratch within one call. A session's partial command is copied right before the input, so that
 * they are contiguous. A transaction's queued command is copied to the start. At boot, this and the
 * input area hold the part of the log being read.
 */
export const PENDING: usize = ARGUMENTS + <usize>(ARGUMENTS_MAX + SPARES) * 8;
export const INPUT: usize = PENDING + COMMAND_BYTES_MAX + 0xf00;
export const INPUT_BYTES: u32 = 0x10000;
/** Replies that wait for the flush of the changes that they acknowledge. */
export const OUTPUT: usize = INPUT + INPUT_BYTES;
export const OUTPUT_BYTES: u32 = 0x40000;
export const DYNAMIC: usize = OUTPUT + OUTPUT_BYTES;

/**
 * Share of memory for unfinished commands and open transactions: 1/16; for the index: 1/16, a slot
 * of 8 bytes for each 128 bytes of memory.
 */
export const SHARE_SHIFT: u32 = 4;

@unmanaged
export class Header {
  magic: u32;
  version: u32;
  pages: u32;

  indexBase: u32;
  /** Number of slots - 1; the number is a power of two. */
  indexMask: u32;
  keys: u32;
  /** Keys that have an expiry. */
  mortals: u32;
  heapBase: u32;
  heapEnd: u32;
  /** Where the next object goes. */
  heapTop: u32;
  /** The charge for live objects in bytes. It depends only on the keys and values. */
  liveBytes: u32;
  /** The highest charge that memory allows, in bytes. */
  liveMax: u32;
  /** The most log space that a checkpoint may take, in bytes. */
  savedMax: u32;

  /** The chunk pool: a free list, and unused chunks from `poolFresh` on. */
  poolList: u32;
  poolFresh: u32;
  poolFree: u32;

  /** The sequence number and checksum of the log's last record. */
  sequence: u32;
  chain: u32;
  tailLba: u32;
  tailUsed: u32;
  logStart: u32;
  logEnd: u32;
  /** Block of the oldest record that a boot needs. */
  keepLba: u32;
  /** After the log has wrapped: the block after the last one used at the end of the area. */
  turnLba: u32;
  /** The superblock's checksum. */
  superSum: u32;
  /** Volume 0 was blank at boot, and its superblock is not written yet. */
  needsFormat: u32;
  /** This boot's first record is in the log. */
  isLogOpen: u32;
  /** Records were appended since the last flush. */
  isLogDirty: u32;
  /** A transaction is being logged. Its records count only with its commit record. */
  isGroup: u32;
  /** The sequence number of the record before the current transaction. */
  groupFirst: u32;
  /** The next record goes to the beginning of the log's area. */
  wantsJump: u32;
  isReplaying: u32;
  salt: u64;

  /** Checkpoint in progress: IDLE, ON or DONE. */
  pass: u32;
  /** Number of its first record. */
  passFirst: u32;
  /** The checksum of the record before it. */
  passChain: u32;
  passLba: u32;
  passUsed: u32;
  /** Number of its last record, once it is DONE. */
  passLast: u32;
  /** Objects of this colour (0 or 1) have been logged since the checkpoint began. */
  colour: u32;
  /** Next object to look at. */
  cursor: u32;
  /** Bytes that the checkpoint must append to keep pace with the clients. */
  debt: u32;
  anchors: u32;
  /** The first record of the checkpoint that the replay started from; 0 if there was none. */
  replayPass: u32;
  /** The offset in the log's area of the record being replayed. */
  replayAt: u32;
  /** Blocks of the log that a replay holds. */
  windowFirst: u32;
  windowBlocks: u32;
  /** List that is being saved in parts, or restored from them; 0: none. */
  partial: u32;
  /** Its elements at the right that are not saved, or restored, yet. */
  gap: u32;
  /** The list is being restored, so the elements of the gap are unknown. */
  isGapMissing: u32;

  /** The current entry's guest time in microseconds, computed on first use. */
  time: i64;
  isTimeRead: u32;
  /** Guest time minus machine time, which is constant within a boot. */
  timeShift: i64;
  /** Guest time of the last record that holds one. */
  loggedTime: i64;
  /** No key expires before. */
  nextExpiry: i64;
  sweptAt: i64;
  /** Machine time of the timer that is set; 0: none. */
  timerAt: i64;
  expiredKeys: u64;

  outputUsed: u32;
  /** Address of the head that the reply in progress extends; 0: none. */
  outputHead: u32;
  replySession: u32;
  /** Protocol of that session: 2 or 3. */
  replyProtocol: u32;
  /** A string is being measured rather than written (told.ts). */
  isMeasuring: u32;
  textBytes: u32;

  /** The address of the current command. */
  commandAt: u32;
  /**
   * Results of the parser: number of arguments, bytes they took on the wire, bytes that are needed
   * before it can go on.
   */
  argumentCount: u32;
  parsedBytes: u32;
  wantedBytes: u32;
  /** The unexpected byte of a protocol error. */
  oddByte: u32;
  /**
   * A command that is too long: arguments that are left, where they begin, and what is too long.
   */
  skipArguments: u32;
  skipFrom: u32;
  skipReason: u32;

  /** The read position in a transaction's queued commands. */
  queueChunk: u32;
  queueOffset: u32;

  /** Results of a search in a list. */
  foundNode: u32;
  foundAt: u32;

  sessions: u32;
  sessionsSeen: u64;
  commandsSeen: u64;
}

@inline
export function header(): Header {
  return changetype<Header>(HEADER);
}

@inline
export function argumentAt(index: u32): usize {
  return load<u32>(ARGUMENTS + (<usize>index << 3));
}

@inline
export function argumentBytes(index: u32): u32 {
  return load<u32>(ARGUMENTS + (<usize>index << 3), 4);
}

@inline
export function setArgument(index: u32, at: usize, bytes: u32): void {
  store<u32>(ARGUMENTS + (<usize>index << 3), <u32>at);
  store<u32>(ARGUMENTS + (<usize>index << 3), bytes, 4);
}

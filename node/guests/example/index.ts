// An example guest in AssemblyScript: PING, SET, GET and DEL in the Redis protocol.
// The volume is a hash table with one key in each block. See docs/guides/guests.md.
@external("faultline", "block_count") declare function blockCount(volume: i32): u32;
@external("faultline", "block_read") declare function read(volume: i32, lba: u32, at: usize): void;
@external("faultline", "block_write") declare function write(volume: i32, lba: u32, at: usize): void;
@external("faultline", "flush") declare function flush(): void;
@external("faultline", "send") declare function send(session: u32, at: usize, size: usize): void;
@external("faultline", "reset") declare function reset(session: u32): void;

// All state is in linear memory, because globals are not copied to the standby.
const INPUT = memory.data(1);
const TEXT = memory.data(64);
// A block holds the last SET or DEL of its key. That fits one sector, which cannot tear.
const BLOCK = memory.data(4096);
const COMMAND_MAX: usize = 500;
// A slot holds the session's number, whether it is used, and its unfinished command.
const SLOT_BYTES = 512;
const SLOTS = memory.data(64 * SLOT_BYTES);

export function abi_version(): i32 { return 1; }
export function input_buffer(): usize { return INPUT; }
export function input_capacity(): i32 { return 1; } // Byte by byte: simple, but slow.
export function boot(): void {} // The volume needs no recovery.
export function session_fin(id: u32): void { reset(id); session_reset(id); }
export function session_reset(id: u32): void { if (slotOf(id)) store<u64>(slotOf(id), 0); }

export function session_open(session: u32): void {
  let slot = SLOTS;
  while (slot < SLOTS + 64 * SLOT_BYTES && load<bool>(slot, 4)) slot += SLOT_BYTES;
  if (slot == SLOTS + 64 * SLOT_BYTES) reset(session);
  else store<u64>(slot, (<u64>1 << 32) | session);
}

export function session_data(session: u32, _length: u32): void {
  const slot = slotOf(session);
  if (slot == 0) return;
  const command = slot + 8;
  const length = <usize>load<u16>(slot, 6) + 1;
  store<u8>(command + length - 1, load<u8>(INPUT));
  store<u16>(slot, <u16>length, 6);
  if (length > COMMAND_MAX || load<u8>(command) != 0x2a) return session_fin(session);
  if (length < 4 || word(command, load<u8>(command + 1) - 0x30) != command + length) return;
  store<u16>(slot, 0, 6);
  execute(session, command, length);
}

function execute(session: u32, command: usize, length: usize): void {
  if (is(command, "*1\r\n$4\r\nPING")) return reply(session, "+PONG\r\n");
  const isGet = is(command, "*2\r\n$3\r\nGET");
  const isSet = is(command, "*3\r\n$3\r\nSET");
  if (!isGet && !isSet && !is(command, "*2\r\n$3\r\nDEL")) return reply(session, "-ERR\r\n");
  const lba = findBlock(word(command, 1), word(command, 2) - word(command, 1));
  if (lba == blockCount(0)) return reply(session, "-OOM the volume is full\r\n");
  const exists = is(BLOCK, "*3");
  if (isGet && !exists) return reply(session, "$-1\r\n");
  if (isGet) return send(session, word(BLOCK, 2), word(BLOCK, 3) - word(BLOCK, 2));
  memory.copy(BLOCK, command, length);
  write(0, lba, BLOCK);
  flush(); // Before the reply: the host holds it until both disks have the block.
  reply(session, isSet ? "+OK\r\n" : exists ? ":1\r\n" : ":0\r\n");
}

// Reads the key's block, or the empty one where it belongs. Returns the block count if full.
function findBlock(key: usize, length: usize): u32 {
  let hash: u32 = 0;
  for (let at = key; at < key + length; at++) hash = (hash ^ load<u8>(at)) * 16_777_619;
  for (let tries: u32 = 0; tries < blockCount(0); tries++) {
    const lba = (hash % blockCount(0) + tries) % blockCount(0);
    read(0, lba, BLOCK);
    if (load<u8>(BLOCK) == 0 || memory.compare(word(BLOCK, 1), key, length) == 0) return lba;
  }
  return blockCount(0);
}

// The address of word `index` of a command of up to 9 words, such as *1\r\n$4\r\nPING\r\n.
function word(command: usize, index: i32): usize {
  let at = command + 4;
  for (; index > 0 && at < command + COMMAND_MAX; index--) {
    let length: usize = 0;
    for (at++; <u32>load<u8>(at) - 0x30 < 10; at++) length = length * 10 + load<u8>(at) - 0x30;
    at += min(length, COMMAND_MAX) + 4;
  }
  return at;
}

function slotOf(session: u32): usize {
  for (let slot = SLOTS; slot < SLOTS + 64 * SLOT_BYTES; slot += SLOT_BYTES)
    if (load<bool>(slot, 4) && load<u32>(slot) == session) return slot;
  return 0;
}

function reply(session: u32, text: string): void { send(session, ascii(text), text.length); }
function is(at: usize, text: string): bool { return !memory.compare(at, ascii(text), text.length); }
function ascii(text: string): usize {
  for (let i = 0; i < text.length; i++) store<u8>(TEXT + i, text.charCodeAt(i));
  return TEXT;
}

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
const BLOCK = memory.data(4096); // Holds a key's last SET or DEL, in one sector: it cannot tear.
const COMMAND_MAX: usize = 500;
const SLOTS = memory.data(79 * 512); // Each: a session's number, a length, its unfinished command.
const REPLIES = memory.data(32 * 512); // Each: a session's number, a length, the reply.
const REPLY_COUNT = memory.data(4);

export function abi_version(): i32 { return 1; }
export function input_buffer(): usize { return INPUT; }
export function input_capacity(): i32 { return 1; } // Byte by byte: simple, but slow.
export function boot(): void {} // The volume needs no recovery.
export function session_open(id: u32): void { // A new session evicts the one in its slot.
  if (load<u32>(slotOf(id)) != id) reset(load<u32>(slotOf(id)));
  store<u64>(slotOf(id), id);
}
export function session_fin(id: u32): void { reset(id); }
export function session_reset(_id: u32): void {}

export function session_data(id: u32, _length: u32): void {
  const command = slotOf(id) + 8;
  const length = load<usize>(slotOf(id), 4) + 1;
  if (length > COMMAND_MAX || (length == 1 && load<u8>(INPUT) != 0x2a)) return reset(id);
  store<u8>(command + length - 1, load<u8>(INPUT));
  const isComplete = word(command, load<u8>(command + 1) - 0x30) == command + length;
  store<usize>(slotOf(id), isComplete ? 0 : length, 4);
  if (isComplete) execute(id, command, length);
}

// Flush, then send: the host holds the replies until both disks have the blocks.
export function settled(): void {
  if (load<u32>(REPLY_COUNT) > 0) flush();
  for (let at = REPLIES; at < REPLIES + 512 * load<u32>(REPLY_COUNT); at += 512)
    send(load<u32>(at), at + 8, load<usize>(at, 4));
  store<u32>(REPLY_COUNT, 0);
}

function execute(id: u32, command: usize, length: usize): void {
  if (is(command, "*1\r\n$4\r\nPING")) return replyText(id, "+PONG\r\n");
  const isGet = is(command, "*2\r\n$3\r\nGET");
  const isSet = is(command, "*3\r\n$3\r\nSET");
  if (!isGet && !isSet && !is(command, "*2\r\n$3\r\nDEL")) return replyText(id, "-ERR\r\n");
  const lba = findBlock(word(command, 1), word(command, 2) - word(command, 1));
  if (lba == blockCount(0)) return replyText(id, "-OOM the volume is full\r\n");
  const exists = is(BLOCK, "*3");
  if (isGet && !exists) return replyText(id, "$-1\r\n");
  if (isGet) return reply(id, word(BLOCK, 2), word(BLOCK, 3) - word(BLOCK, 2));
  memory.copy(BLOCK, command, length);
  write(0, lba, BLOCK);
  replyText(id, isSet ? "+OK\r\n" : exists ? ":1\r\n" : ":0\r\n");
}

// Reads the key's block, or the empty one where it belongs. Returns the block count if full.
function findBlock(key: usize, length: usize): u32 {
  let hash: u32 = 0;
  for (let at = key; at < key + length; at++) hash = (hash ^ load<u8>(at)) * 16_777_619;
  for (let tries: u32 = 0; tries < blockCount(0); tries++) {
    const lba = ((hash % blockCount(0)) + tries) % blockCount(0);
    read(0, lba, BLOCK);
    if (load<u8>(BLOCK) == 0 || memory.compare(word(BLOCK, 1), key, length) == 0) return lba;
  }
  return blockCount(0);
}

// The address of word `index` of a command of up to 9 words, such as *1\r\n$4\r\nPING\r\n.
function word(command: usize, index: i32): usize {
  let at = command + 4;
  for (; index > 0 && at <= command + COMMAND_MAX; index--) {
    let length: usize = 0;
    for (at++; <u32>load<u8>(at) - 0x30 < 10; at++) length = length * 10 + load<u8>(at) - 0x30;
    at += min(length, COMMAND_MAX) + 4;
  }
  return at;
}

function reply(id: u32, at: usize, length: usize): void {
  store<u64>(REPLIES + 512 * load<u32>(REPLY_COUNT), (<u64>length << 32) | id);
  memory.copy(REPLIES + 512 * load<u32>(REPLY_COUNT) + 8, at, length);
  store<u32>(REPLY_COUNT, load<u32>(REPLY_COUNT) + 1);
  if (load<u32>(REPLY_COUNT) == 32) settled();
}
function replyText(id: u32, text: string): void { reply(id, ascii(text), text.length); }
function slotOf(id: u32): usize { return SLOTS + 512 * (id % 79); }
function is(at: usize, text: string): bool { return !memory.compare(at, ascii(text), text.length); }
function ascii(text: string): usize {
  for (let i = 0; i < text.length; i++) store<u8>(TEXT + i, text.charCodeAt(i));
  return TEXT;
}

/**
 * Serves one block device over the Network Block Device protocol: the fixed newstyle handshake and
 * simple replies (https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md).
 */
import type { Duplex } from "node:stream";

type DiskCall = "read" | "write" | "flush";

/** Offsets and lengths are in bytes, lie within `size` and need not be aligned. */
export interface NbdDevice {
  readonly size: number;
  /** Reflects every write that is done. Reads may complete in any order. */
  read(offset: number, length: number, done: (bytes: Uint8Array) => void): void;
  /** `bytes` are valid only during the call. The write may stay volatile until a flush. */
  write(offset: number, bytes: Uint8Array, done: () => void): void;
  /** Calls `done` once every earlier write is durable. */
  flush(done: () => void): void;
  /** Asked before each request: 0 to perform it, or the `NBD_ERROR` that it fails with. */
  errorOf?(call: DiskCall): number;
}

export const NBD_ERROR = { io: 5, invalid: 22, full: 28 } as const;

const OPTION_MAGIC = "IHAVEOPT";
const OPTION_REPLY_MAGIC = 0x3e8_8904_5565_a9n;
const REQUEST_MAGIC = 0x2560_9513;
const REPLY_MAGIC = 0x6744_6698;
const FIXED_NEWSTYLE = 1;
const OPTION = { abort: 2, list: 3, info: 6, go: 7 } as const;
const OPTION_REPLY = { ack: 1, server: 2, info: 3, unsupported: 0x8000_0001 } as const;
const COMMAND = { read: 0, write: 1, disconnect: 2, flush: 3 } as const;
/** HAS_FLAGS, SEND_FLUSH and SEND_FUA. */
const EXPORT_FLAGS = 0b1101;
/** Force Unit Access: the write must be durable before it is acknowledged. */
const FUA = 1;
/** The protocol's default limit for one payload. */
const PAYLOAD_MAX = 32 * 1_024 * 1_024;

/** Yields the number of bytes that it needs next. Returns when the connection must end. */
type Reader<Result = void> = Generator<number, Result, Buffer>;

/** Serves one client until it disconnects or breaks the protocol. */
export function serveNbd(socket: Duplex, device: NbdDevice): void {
  const reader = serveConnection(socket, device);
  let wanted = reader.next();
  let chunks: Buffer[] = [];
  let length = 0;
  socket.on("error", () => socket.destroy());
  const advance = (): void => {
    if (wanted.done === true || length < wanted.value) return;
    let rest = chunks.length === 1 && chunks[0] ? chunks[0] : Buffer.concat(chunks);
    while (wanted.done !== true && rest.length >= wanted.value) {
      const piece = rest.subarray(0, wanted.value);
      rest = rest.subarray(wanted.value);
      wanted = reader.next(piece);
    }
    chunks = rest.length === 0 ? [] : [rest];
    length = rest.length;
    if (wanted.done === true) socket.end(() => socket.destroy());
  };
  socket.on("data", (chunk: Buffer) => {
    chunks.push(chunk);
    length += chunk.length;
    advance();
  });
}

function* serveConnection(socket: Duplex, device: NbdDevice): Reader {
  socket.write(Buffer.from([...Buffer.from(`NBDMAGIC${OPTION_MAGIC}`), 0, FIXED_NEWSTYLE]));
  yield 4;
  if (yield* negotiate(socket, device)) yield* transmit(socket, device);
}

/** Returns true once the client has chosen the export. Every export name means this device. */
function* negotiate(socket: Duplex, { size }: NbdDevice): Reader<boolean> {
  for (;;) {
    const head = yield 16;
    const option = head.readUInt32BE(8);
    const length = head.readUInt32BE(12);
    if (head.toString("latin1", 0, 8) !== OPTION_MAGIC || length > PAYLOAD_MAX) return false;
    yield length;
    const reply = (type: number, data = Buffer.alloc(0)): void => {
      const bytes = Buffer.alloc(20);
      bytes.writeBigUInt64BE(OPTION_REPLY_MAGIC);
      bytes.writeUInt32BE(option, 8);
      bytes.writeUInt32BE(type, 12);
      bytes.writeUInt32BE(data.length, 16);
      socket.write(Buffer.concat([bytes, data]));
    };
    if (option === OPTION.list) reply(OPTION_REPLY.server, Buffer.alloc(4));
    if (option === OPTION.info || option === OPTION.go) {
      const info = Buffer.alloc(12);
      info.writeBigUInt64BE(BigInt(size), 2);
      info.writeUInt16BE(EXPORT_FLAGS, 10);
      reply(OPTION_REPLY.info, info);
    }
    const isKnown = Object.values<number>(OPTION).includes(option);
    reply(isKnown ? OPTION_REPLY.ack : OPTION_REPLY.unsupported);
    if (option === OPTION.go || option === OPTION.abort) return option === OPTION.go;
  }
}

function* transmit(socket: Duplex, device: NbdDevice): Reader {
  for (;;) {
    const head = yield 28;
    const command = head.readUInt16BE(6);
    const length = head.readUInt32BE(24);
    const offset = Number(head.readBigUInt64BE(16));
    const isValid = head.readUInt32BE(0) === REQUEST_MAGIC && length <= PAYLOAD_MAX;
    if (!isValid || command === COMMAND.disconnect) return;
    const reply = replier(socket, head);
    const perform = (call: DiskCall, act: () => void): void => {
      const error = device.errorOf?.(call) ?? 0;
      if (error === 0) act();
      else reply(error);
    };
    const flush = (): void => perform("flush", () => device.flush(reply));
    const isInside = offset + length <= device.size;
    if (command === COMMAND.write) {
      const bytes = yield length;
      const done = (head.readUInt16BE(4) & FUA) === 0 ? reply : flush;
      if (isInside) perform("write", () => device.write(offset, bytes, done));
      else reply(NBD_ERROR.full);
    } else if (command === COMMAND.read && isInside)
      perform("read", () => device.read(offset, length, (bytes) => reply(0, bytes)));
    else if (command === COMMAND.flush) flush();
    else reply(NBD_ERROR.invalid);
  }
}

function replier(socket: Duplex, request: Buffer): (error?: number, data?: Uint8Array) => void {
  const head = Buffer.allocUnsafe(16);
  head.writeUInt32BE(REPLY_MAGIC);
  request.copy(head, 8, 8, 16);
  return (error = 0, data?) => {
    head.writeUInt32BE(error, 4);
    socket.cork();
    socket.write(head);
    if (data !== undefined) socket.write(data);
    socket.uncork();
  };
}

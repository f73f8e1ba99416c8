/**
 * Serves a VM's memory as a FUSE file system whose root is one file (linux/fuse.h, version 7.28).
 *
 * Node cannot poll /dev/fuse, so a relay passes the requests on, in order. It acknowledges writes
 * by itself: a checkpoint has hundreds, and a round trip for each would be most of its pause.
 */
import { constants } from "node:os";
import type { Duplex } from "node:stream";
import { readRecords } from "./records.ts";

const OPCODE = {
  forget: 2,
  getAttributes: 3,
  setAttributes: 4,
  open: 14,
  read: 15,
  write: 16,
  statfs: 17,
  release: 18,
  fsync: 20,
  init: 26,
  interrupt: 36,
  forgetMany: 42,
} as const;
const REQUEST_HEAD_BYTES = 40;
const REPLY_HEAD_BYTES = 16;
/** In the body of a read or a write. */
const AT = { offset: 8, length: 16, data: 40 } as const;
const TRANSFER_BYTES_MAX = 128 * 1_024;
/** The relay collects this much before it wakes the host. */
const BATCH_BYTES = 60_000;
const NO_BODY = Buffer.alloc(0);

/** In Perl. Its stdin is /dev/fuse, and its stdout the host's socket. */
export const RELAY = `use strict; $| = 1;
  open my $kernel, "+<&=", 0 or die "fuse: $!";
  open my $host, "<&", 1 or die "host: $!";
  my ($request, $reply, $batch);
  while (sysread $kernel, $request, ${2 * TRANSFER_BYTES_MAX}) {
    my ($opcode, $id) = unpack "x4 V a8", $request;
    next if grep { $_ == $opcode } ${[OPCODE.forget, OPCODE.forgetMany, OPCODE.interrupt].join(", ")};
    $batch .= pack "N/a*", $request;
    my $is_write = $opcode == ${OPCODE.write};
    if (!$is_write or length $batch > ${BATCH_BYTES}) {
      substr $batch, 0, syswrite(STDOUT, $batch) || exit, "" while length $batch;
    }
    $reply = $is_write ? pack "V x4 a8 V x4", 24, $id, length($request) - ${REQUEST_HEAD_BYTES + AT.data} : "";
    sysread $host, $reply, ${2 * TRANSFER_BYTES_MAX}, length $reply or exit
      until length $reply >= 4 and length $reply == unpack "V", $reply;
    syswrite $kernel, $reply;
  }`;

export interface MemoryFile {
  readonly size: number;
  read(offset: number, length: number): Uint8Array;
  write(offset: number, bytes: Uint8Array): void;
}

export function serveMemoryFile(socket: Duplex, file: MemoryFile): void {
  const serve = (request: Buffer): void => {
    const opcode = request.readUInt32LE(4);
    const body = request.subarray(REQUEST_HEAD_BYTES);
    if (opcode === OPCODE.write) {
      file.write(body.readUIntLE(AT.offset, 6), body.subarray(AT.data));
      return;
    }
    const reply = replyTo(opcode, body, file);
    const head = Buffer.alloc(REPLY_HEAD_BYTES);
    head.writeUInt32LE(REPLY_HEAD_BYTES + (reply?.length ?? 0));
    head.writeInt32LE(reply === null ? -constants.errno.ENOSYS : 0, 4);
    request.copy(head, 8, 8, 16);
    socket.cork();
    socket.write(head);
    socket.write(reply ?? NO_BODY);
    socket.uncork();
  };
  readRecords(socket, (requests) => {
    for (const request of requests) serve(request);
  });
}

/** Null for an operation that the kernel can do without. */
function replyTo(opcode: number, body: Buffer, file: MemoryFile): Uint8Array | null {
  switch (opcode) {
    case OPCODE.read:
      return file.read(body.readUIntLE(AT.offset, 6), body.readUInt32LE(AT.length));
    case OPCODE.init:
      return settings();
    case OPCODE.getAttributes:
    case OPCODE.setAttributes:
      return attributesOf(file);
    case OPCODE.open:
      // With FOPEN_KEEP_CACHE.
      return Buffer.alloc(16).fill(2, 8, 9);
    case OPCODE.statfs:
      return Buffer.alloc(80);
    case OPCODE.fsync:
    case OPCODE.release:
      return NO_BODY;
    default:
      return null;
  }
}

/** `fuse_init_out` */
function settings(): Buffer {
  const [major, minor] = [7, 28];
  const readAheadBytes = 64 * 1_024;
  const asynchronousReads = 1;
  const queuedRequests = 4_096;
  const bytes = Buffer.alloc(64);
  bytes.writeUInt32LE(major, 0);
  bytes.writeUInt32LE(minor, 4);
  bytes.writeUInt32LE(readAheadBytes, 8);
  bytes.writeUInt32LE(asynchronousReads, 12);
  bytes.writeUInt16LE(queuedRequests, 16);
  bytes.writeUInt16LE(queuedRequests, 18);
  bytes.writeUInt32LE(TRANSFER_BYTES_MAX, 20);
  return bytes;
}

/** `fuse_attr_out` */
function attributesOf({ size }: MemoryFile): Buffer {
  const validSeconds = 2 ** 31;
  const fileForAll = 0o100_666;
  const links = 1;
  const bytes = Buffer.alloc(104);
  bytes.writeUInt32LE(validSeconds, 0);
  bytes.writeUIntLE(size, 24, 6);
  bytes.writeUInt32LE(fileForAll, 76);
  bytes.writeUInt32LE(links, 80);
  return bytes;
}

/**
 * Ethernet, IPv4 and TCP headers on the link between a VM and its host. The link has two stations,
 * with the addresses of QEMU's user network, so an image sees the same network at either level.
 */

export const GUEST_MAC = Buffer.from("525400123456", "hex");
export const HOST_MAC = Buffer.from("52550a000202", "hex");
export const GUEST_IP = Buffer.from([10, 0, 2, 15]);
export const HOST_IP = Buffer.from([10, 0, 2, 2]);

export const ETHER_TYPE = { ip: 0x0800, arp: 0x0806 } as const;
export const PROTOCOL = { icmp: 1, tcp: 6, udp: 17 } as const;
export const FLAG = { fin: 1, syn: 2, reset: 4, push: 8, ack: 16 } as const;
/** The most data in one segment. */
export const SEGMENT_BYTES = 1_460;
export const ETHERNET_BYTES = 14;
const IP_BYTES = 20;
const TCP_BYTES = 20;
export const UDP_BYTES = 8;
export const NO_DATA = new Uint8Array(0);
const OPTION = { end: 0, pad: 1, segmentSize: 2 } as const;
const SEGMENT_SIZE_OPTION_BYTES = 4;
const DO_NOT_FRAGMENT = 0x4000;
const FRAGMENT_BITS = 0x3fff;

export interface Packet {
  readonly protocol: number;
  readonly source: Buffer;
  readonly destination: Buffer;
  readonly body: Buffer;
}

export interface Segment {
  readonly sourcePort: number;
  readonly destinationPort: number;
  /** Both numbers count modulo 2^32. */
  readonly sequence: number;
  readonly acknowledged: number;
  readonly flags: number;
  readonly window: number;
  /** The MSS option of a SYN: the most data that its sender takes in one segment. */
  readonly segmentBytes?: number | undefined;
  readonly data: Uint8Array;
}

export function has({ flags }: Segment, anyOf: number): boolean {
  return (flags & anyOf) !== 0;
}

/** The reset for a segment that belongs to no connection (RFC 9293, 3.5.2). */
export function refusalOf(segment: Segment): Segment {
  const length = segment.data.length + (has(segment, FLAG.syn | FLAG.fin) ? 1 : 0);
  return {
    sourcePort: segment.destinationPort,
    destinationPort: segment.sourcePort,
    sequence: has(segment, FLAG.ack) ? segment.acknowledged : 0,
    acknowledged: (segment.sequence + length) >>> 0,
    flags: has(segment, FLAG.ack) ? FLAG.reset : FLAG.reset | FLAG.ack,
    window: 0,
    data: NO_DATA,
  };
}

/** The Internet checksum (RFC 1071). It is 0 over bytes that hold their own. */
export function checksumOf(bytes: Uint8Array, initial = 0): number {
  let sum = initial;
  for (let at = 0; at < bytes.length; at += 2) sum += (bytes[at] ?? 0) * 256 + (bytes[at + 1] ?? 0);
  return 0xffff - (sum % 0xffff || 0xffff);
}

/** The addresses' share of a TCP checksum, which is the same in both directions. */
const ADDRESS_SUM = 0xffff - checksumOf(Buffer.concat([GUEST_IP, HOST_IP]));

function tcpChecksumOf(body: Uint8Array): number {
  return checksumOf(body, ADDRESS_SUM + PROTOCOL.tcp + body.length);
}

export function encodeFrame(etherType: number, ...parts: readonly Uint8Array[]): Buffer {
  const type = Buffer.from([etherType >> 8, etherType & 0xff]);
  return Buffer.concat([GUEST_MAC, HOST_MAC, type, ...parts]);
}

export function encodePacket({ protocol, source, destination, body }: Packet): Buffer {
  const head = Buffer.alloc(IP_BYTES);
  head.writeUInt8(0x45);
  head.writeUInt16BE(IP_BYTES + body.length, 2);
  head.writeUInt16BE(DO_NOT_FRAGMENT, 6);
  head.writeUInt8(64, 8);
  head.writeUInt8(protocol, 9);
  head.set(source, 12);
  head.set(destination, 16);
  head.writeUInt16BE(checksumOf(head), 10);
  return encodeFrame(ETHER_TYPE.ip, head, body);
}

/** Null unless the frame holds a sound IPv4 packet that is no fragment. */
export function parsePacket(frame: Buffer): Packet | null {
  const packet = frame.subarray(ETHERNET_BYTES);
  if (packet.length < IP_BYTES || frame.readUInt16BE(12) !== ETHER_TYPE.ip) return null;
  const headBytes = 4 * (packet.readUInt8(0) & 0x0f);
  const length = packet.readUInt16BE(2);
  if (packet.readUInt8(0) >> 4 !== 4 || (packet.readUInt16BE(6) & FRAGMENT_BITS) !== 0) return null;
  if (headBytes < IP_BYTES || length < headBytes || length > packet.length) return null;
  if (checksumOf(packet.subarray(0, headBytes)) !== 0) return null;
  return {
    protocol: packet.readUInt8(9),
    source: packet.subarray(12, 16),
    destination: packet.subarray(16, 20),
    body: packet.subarray(headBytes, length),
  };
}

export function encodeSegment(segment: Segment): Buffer {
  const body = Buffer.concat([Buffer.alloc(TCP_BYTES), encodeOptions(segment), segment.data]);
  body.writeUInt16BE(segment.sourcePort, 0);
  body.writeUInt16BE(segment.destinationPort, 2);
  body.writeUInt32BE(segment.sequence >>> 0, 4);
  body.writeUInt32BE(segment.acknowledged >>> 0, 8);
  body.writeUInt8(((body.length - segment.data.length) / 4) << 4, 12);
  body.writeUInt8(segment.flags, 13);
  body.writeUInt16BE(segment.window, 14);
  body.writeUInt16BE(tcpChecksumOf(body), 16);
  return body;
}

/** Null unless the body of a packet between the two stations is a sound segment. */
export function parseSegment(body: Buffer): Segment | null {
  if (body.length < TCP_BYTES || tcpChecksumOf(body) !== 0) return null;
  const headBytes = 4 * (body.readUInt8(12) >> 4);
  if (headBytes < TCP_BYTES || headBytes > body.length) return null;
  return {
    sourcePort: body.readUInt16BE(0),
    destinationPort: body.readUInt16BE(2),
    sequence: body.readUInt32BE(4),
    acknowledged: body.readUInt32BE(8),
    flags: body.readUInt8(13),
    window: body.readUInt16BE(14),
    segmentBytes: segmentSizeIn(body.subarray(TCP_BYTES, headBytes)),
    data: body.subarray(headBytes),
  };
}

function encodeOptions({ segmentBytes: size }: Segment): Uint8Array {
  if (size === undefined) return NO_DATA;
  return Uint8Array.of(OPTION.segmentSize, SEGMENT_SIZE_OPTION_BYTES, size >> 8, size & 0xff);
}

function segmentSizeIn(options: Buffer): number | undefined {
  for (let at = 0; at + SEGMENT_SIZE_OPTION_BYTES <= options.length; ) {
    const kind = options.readUInt8(at);
    const length = kind === OPTION.pad ? 1 : options.readUInt8(at + 1);
    if (kind === OPTION.end || length === 0) break;
    if (kind === OPTION.segmentSize && length === SEGMENT_SIZE_OPTION_BYTES)
      return options.readUInt16BE(at + 2);
    at += length;
  }
  return undefined;
}

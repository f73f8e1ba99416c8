/**
 * The envelope of every binary frame (docs/internals/protocol/wire.md): a CRC-32 of the rest, a
 * type byte, then JSON or a header with payload. A cut link loses bytes, and without the checksum
 * the bytes that follow would be misparsed.
 */
import { crc32 } from "node:zlib";
import { invariant } from "../core/invariant.ts";
import type { Check } from "./checks.ts";
import { jsonOf, type Parsed, refuse } from "./parsed.ts";

/** Maximum size of a payload, and of a frame's JSON. */
export const PAYLOAD_BYTES_MAX = 65_536;
/** Bytes of checksum and type. */
export const ENVELOPE_BYTES = 5;
/** Maximum frame size. A larger frame closes the connection. */
export const FRAME_BYTES_MAX = PAYLOAD_BYTES_MAX + 512;
/**
 * Maximum frame size between hosts. A `log` carries up to 576 KiB of client data, and each byte may
 * be its own segment with a 20-byte header.
 */
export const PEER_FRAME_BYTES_MAX = 12 * 1024 * 1024;

const TYPE_AT = 4;

/** Type bytes are unique across channels, so a frame on the wrong channel is rejected. */
export const FRAME_TYPE = {
  peer: 0x01,
  peerWrite: 0x02,
  peerCopy: 0x03,
  peerFetched: 0x04,
  peerLog: 0x05,
  peerMachinePart: 0x06,
  peerToSwitch: 0x0b,
  peerFromSwitch: 0x0c,
  dr: 0x0d,
  pool: 0x0f,
  quorumRequest: 0x11,
  quorumAnswer: 0x12,
  toSwitch: 0x21,
  toSwitchData: 0x22,
  toSwitchSeries: 0x23,
  toSwitchBridged: 0x24,
  fromSwitch: 0x31,
  fromSwitchClient: 0x32,
  fromSwitchSeries: 0x33,
  fromSwitchBridged: 0x34,
  trunk: 0x41,
  trunkFrom: 0x42,
  trunkTo: 0x43,
} as const;

/** Types below those of the other channels are frames between hosts. */
function bytesMaxOf(type: number): number {
  return type < FRAME_TYPE.quorumRequest ? PEER_FRAME_BYTES_MAX : FRAME_BYTES_MAX;
}

/**
 * Allocates a frame with `size` bytes after the type. `seal` finishes it. Bytes before `payloadAt`
 * (default: all) are zeroed, and the caller must fill the rest.
 */
export function openFrame(type: number, size: number, payloadAt = ENVELOPE_BYTES + size): Buffer {
  invariant(size <= bytesMaxOf(type) - ENVELOPE_BYTES, "a frame fits into its limit");
  const frame = Buffer.allocUnsafe(ENVELOPE_BYTES + size);
  // Buffer's own `fill` spends longer validating its arguments than clearing a header.
  Uint8Array.prototype.fill.call(frame, 0, 0, payloadAt);
  frame[TYPE_AT] = type;
  return frame;
}

/** Writes the checksum. Must be the last change to a frame. */
export function seal(frame: Buffer): Buffer {
  frame.writeUInt32LE(crc32(frame.subarray(TYPE_AT)), 0);
  return frame;
}

/** The type that a message claims to have. It is not verified. */
export function typeOf(bytes: Uint8Array): number | undefined {
  return bytes[TYPE_AT];
}

/** Verifies length and checksum, and returns the frame's type. */
export function openEnvelope(
  bytes: Uint8Array,
): Parsed<{ readonly type: number; readonly frame: Buffer }> {
  if (bytes.length < ENVELOPE_BYTES) return refuse(`${bytes.length} bytes are no frame`);
  const frame = Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const type = frame.readUInt8(TYPE_AT);
  if (frame.length > bytesMaxOf(type)) return refuse(`${frame.length} bytes are above the limit`);
  if (frame.readUInt32LE(0) !== crc32(frame.subarray(TYPE_AT))) return refuse("wrong checksum");
  return { ok: true, value: { type, frame } };
}

export function encodeJson(type: number, value: object): Buffer {
  const json = JSON.stringify(value);
  const frame = openFrame(type, Buffer.byteLength(json), 0);
  frame.write(json, ENVELOPE_BYTES);
  return seal(frame);
}

/** Parses and validates the JSON of a frame whose envelope is valid. */
export function parseJson<Value>(frame: Buffer, check: Check<Value>): Parsed<Value> {
  const value = jsonOf(frame.toString("utf8", ENVELOPE_BYTES));
  if (value === undefined) return refuse("no JSON");
  const wrong = check(value);
  if (wrong !== null) return refuse(wrong === "" ? "wrong value" : `wrong field ${wrong}`);
  return { ok: true, value: value as Value };
}

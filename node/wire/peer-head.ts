/**
 * Writes and parses the header that all binary frames between two hosts share, for peer-blocks.ts
 * and peer-log.ts.
 */
import type { RandomId } from "../core/identity.ts";
import type { PeerFrame } from "../core/pair/contract/frames.ts";
import { countAt, firstUnsafe, ID_BYTES, idAt, nameAt, putCount, putId, putName } from "./bytes.ts";
import { ENVELOPE_BYTES, openFrame } from "./envelope.ts";
import { type Parsed, refuse } from "./parsed.ts";

/** Header of every frame; what follows depends on the type. */
const AT = {
  vmLength: ENVELOPE_BYTES,
  flags: 6,
  zero: 7,
  session: 8,
  from: 8 + ID_BYTES,
  number: 40,
} as const;

const HAS_SESSION = 1;
const HAS_FROM = 2;

export type Head = Omit<PeerFrame, "body">;

/** The caller must fill every byte after the VM's name. */
export function openHeaded(
  type: number,
  frame: PeerFrame,
  size: number,
  nameOffset: number,
): Buffer {
  const bytes = openFrame(type, size - ENVELOPE_BYTES, nameOffset);
  putName(bytes, nameOffset, frame.vm);
  bytes[AT.vmLength] = frame.vm.length;
  bytes[AT.flags] =
    (frame.session === null ? 0 : HAS_SESSION) | (frame.from === null ? 0 : HAS_FROM);
  if (frame.session !== null) putId(bytes, AT.session, frame.session);
  if (frame.from !== null) putId(bytes, AT.from, frame.from);
  putCount(bytes, AT.number, frame.number);
  return bytes;
}

/** The frame must be long enough for a header. */
export function vmLengthOf(frame: Buffer): number {
  return frame.readUInt8(AT.vmLength);
}

/** @param nameOffset the offset of the VM's name */
export function headOf(frame: Buffer, nameOffset: number): Parsed<Head> {
  const flags = frame.readUInt8(AT.flags);
  if (flags > (HAS_SESSION | HAS_FROM) || frame.readUInt8(AT.zero) !== 0)
    return refuse("wrong reserved bits");
  const number = countAt(frame, AT.number);
  if (firstUnsafe({ number }) !== null) return refuse("wrong field number");
  const vm = nameAt(frame, nameOffset, vmLengthOf(frame));
  if (!vm.ok) return vm;
  const session = optionalId(frame, AT.session, (flags & HAS_SESSION) !== 0);
  const from = optionalId(frame, AT.from, (flags & HAS_FROM) !== 0);
  if (!session.ok) return session;
  if (!from.ok) return from;
  return {
    ok: true,
    value: { vm: vm.value, session: session.value, number, from: from.value },
  };
}

function optionalId(frame: Buffer, at: number, isSet: boolean): Parsed<RandomId | null> {
  if (isSet) return { ok: true, value: idAt(frame, at) };
  const isZero = frame.subarray(at, at + ID_BYTES).every((byte) => byte === 0);
  return isZero ? { ok: true, value: null } : refuse("an id that is not there");
}

/**
 * Packs several frames into one message, a series, between a host and a switch (the process that
 * forwards clients to it). Both ends use the codecs `TO_SWITCH` and `FROM_SWITCH`.
 *
 * A series carries consecutive frames that differ only in the fields of their client connection
 * (session). It holds the first frame whole, and a short record for each of the others. A group
 * commit of 32 requests thus takes three messages instead of 96.
 */

import type { FromSwitch, ToSwitch } from "../core/switch/frames.ts";
import { countAt, ownBytes, putCount } from "./bytes.ts";
import { ENVELOPE_BYTES, FRAME_TYPE, openEnvelope, openFrame, seal, typeOf } from "./envelope.ts";
import { mapParsed, type Parsed, refuse } from "./parsed.ts";
import { encodeFromSwitch, encodeToSwitch, parseFromSwitch, parseToSwitch } from "./switch.ts";

type LanFrame = ToSwitch | FromSwitch;
type Member = Extract<LanFrame, { readonly session: number }>;

/** One direction of a LAN link. */
export interface LanCodec<Frame> {
  /** As few messages as the frames' order allows. */
  encode(frames: readonly Frame[]): readonly Uint8Array[];
  /** Accepts a series or a single frame. */
  parse(bytes: Uint8Array): Parsed<readonly Frame[]>;
}

/** A message is handled only once it is complete, so a long one would add delay on a slow link. */
export const SERIES_BYTES_MAX = 8_192;

const HEAD = { firstLength: ENVELOPE_BYTES, first: ENVELOPE_BYTES + 2 } as const;
const RECORD = { session: 0, position: 8, intakeAt: 16, length: 24, bytes: 26 } as const;
const EMPTY = new Uint8Array(0);

export const TO_SWITCH = codecOf(FRAME_TYPE.toSwitchSeries, encodeToSwitch, parseToSwitch);
export const FROM_SWITCH = codecOf(
  FRAME_TYPE.fromSwitchSeries,
  (frame: FromSwitch) => [encodeFromSwitch(frame)],
  parseFromSwitch,
);

function codecOf<Frame extends LanFrame>(
  type: number,
  encodeAlone: (frame: Frame) => readonly Uint8Array[],
  parseAlone: (bytes: Uint8Array) => Parsed<Frame>,
): LanCodec<Frame> {
  return {
    encode(frames) {
      const messages: Uint8Array[] = [];
      for (let at = 0, first = frames[0]; first !== undefined; first = frames[at]) {
        const others = followersOf(frames, at);
        const pieces = encodeAlone(first);
        if (others.length === 0) messages.push(...pieces);
        else messages.push(encodeSeries(type, pieces[0] ?? EMPTY, others));
        at += 1 + others.length;
      }
      return messages;
    },
    parse(bytes) {
      if (typeOf(bytes) === type) return parseSeries(bytes, parseAlone);
      return mapParsed(parseAlone(bytes), (frame) => [frame]);
    },
  };
}

const bytesOf = (frame: Member): Uint8Array =>
  frame.kind === "data" || frame.kind === "client" ? frame.bytes : EMPTY;

function isMember(frame: LanFrame | undefined): frame is Member {
  const kind = frame?.kind;
  return kind === "data" || kind === "rack" || kind === "client" || kind === "taken";
}

/** The frames that can share a series with the one at `at`. */
function followersOf(frames: readonly LanFrame[], at: number): readonly Member[] {
  const first = frames[at];
  const others: Member[] = [];
  if (!isMember(first)) return others;
  let size = bytesOf(first).length;
  for (let next = frames[at + 1]; isMember(next); next = frames[at + 1 + others.length]) {
    size += RECORD.bytes + bytesOf(next).length;
    if (size > SERIES_BYTES_MAX || !isAlike(first, next)) break;
    others.push(next);
  }
  return others;
}

/** Compares objects by identity, since the frames of one turn share them. */
function isAlike(first: Member, next: Member): boolean {
  if (next.vm !== first.vm || next.vmBoot !== first.vmBoot) return false;
  if (first.kind === "data")
    return next.kind === "data" && next.what === first.what && next.gen === first.gen;
  if (first.kind === "client")
    return next.kind === "client" && next.what === first.what && next.route === first.route;
  return next.kind === first.kind;
}

function encodeSeries(type: number, first: Uint8Array, others: readonly Member[]): Uint8Array {
  let at = HEAD.first + first.length;
  const size = others.reduce((sum, frame) => sum + RECORD.bytes + bytesOf(frame).length, at);
  const series = openFrame(type, size - ENVELOPE_BYTES, HEAD.first);
  series.writeUInt16LE(first.length, HEAD.firstLength);
  series.set(first, HEAD.first);
  for (const frame of others) {
    const bytes = bytesOf(frame);
    putCount(series, at + RECORD.session, frame.session);
    putCount(series, at + RECORD.position, frame.position);
    series.writeDoubleLE(frame.kind === "data" ? frame.intakeAtUs : 0, at + RECORD.intakeAt);
    series.writeUInt16LE(bytes.length, at + RECORD.length);
    series.set(bytes, at + RECORD.bytes);
    at += RECORD.bytes + bytes.length;
  }
  return seal(series);
}

function parseSeries<Frame extends LanFrame>(
  bytes: Uint8Array,
  parseAlone: (bytes: Uint8Array) => Parsed<Frame>,
): Parsed<readonly Frame[]> {
  const envelope = openEnvelope(bytes);
  if (!envelope.ok) return envelope;
  const series = envelope.value.frame;
  if (series.length < HEAD.first) return refuse("a series without its header");
  let at = HEAD.first + series.readUInt16LE(HEAD.firstLength);
  const parsed = parseAlone(series.subarray(HEAD.first, at));
  if (!parsed.ok) return parsed;
  const first: LanFrame = parsed.value;
  if (!isMember(first)) return refuse(`${first.kind} begins no series`);
  const frames: LanFrame[] = [first];
  while (at + RECORD.bytes <= series.length) {
    const end = at + RECORD.bytes + series.readUInt16LE(at + RECORD.length);
    const frame = parseRecord(first, series, at, end);
    if (frame === null) return refuse("wrong record in a series");
    frames.push(frame);
    at = end;
  }
  if (at !== series.length) return refuse("a series that is cut short");
  // Every frame has the kind of the first.
  return { ok: true, value: frames as Frame[] };
}

function parseRecord(first: Member, series: Buffer, at: number, end: number): Member | null {
  const { vm, vmBoot } = first;
  const session = countAt(series, at + RECORD.session);
  const position = countAt(series, at + RECORD.position);
  const intakeAtUs = series.readDoubleLE(at + RECORD.intakeAt);
  const hasBytes = end > at + RECORD.bytes;
  if (!Number.isSafeInteger(session) || !Number.isSafeInteger(position)) return null;
  if (!Number.isFinite(intakeAtUs) || intakeAtUs < 0) return null;
  if (first.kind === "rack" || first.kind === "taken")
    return hasBytes ? null : { kind: first.kind, vm, vmBoot, session, position };
  if (hasBytes && first.what !== "data") return null;
  const bytes = ownBytes(series, at + RECORD.bytes, end);
  if (first.kind === "client") {
    const { route, what } = first;
    return { kind: "client", vm, vmBoot, route, session, position, what, bytes };
  }
  const { gen, what } = first;
  return { kind: "data", vm, vmBoot, gen, session, position, what, bytes, intakeAtUs };
}

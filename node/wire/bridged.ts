/**
 * Encodes and parses the frames of a bridge, on which a host reaches a switch through its peer.
 * After the envelope come the length of a JSON header (u16), the header, and the carried frame in
 * its own envelope. A signal (`open`, `close`) is in the header, and has no carried frame.
 */
import { invariant } from "../core/invariant.ts";
import type { BridgeSignal } from "../core/switch/frames.ts";
import { type Check, oneOf, orAbsent, shape } from "./checks.ts";
import { ENVELOPE_BYTES, openFrame, seal } from "./envelope.ts";
import { jsonOf, mapParsed, type Parsed, refuse } from "./parsed.ts";

const HEADER_AT = ENVELOPE_BYTES + 2;

interface Header<Ends> {
  readonly ends: Ends;
  readonly signal?: BridgeSignal["kind"] | undefined;
}

function isSignal(frame: { readonly kind: string }): frame is BridgeSignal {
  return frame.kind === "open" || frame.kind === "close";
}

/** @param ends the fields that identify the bridge */
export function encodeBridged<Frame extends { readonly kind: string }>(
  type: number,
  ends: object,
  frame: Frame | BridgeSignal,
  encode: (frame: Frame) => Uint8Array | readonly Uint8Array[],
): Uint8Array {
  const header = JSON.stringify({ ends, signal: isSignal(frame) ? frame.kind : undefined });
  const [carried = new Uint8Array(0), ...more] = isSignal(frame) ? [] : [encode(frame)].flat();
  invariant(more.length === 0, "a host splits its data before a bridge carries it");
  const carriedAt = HEADER_AT + Buffer.byteLength(header);
  const bytes = openFrame(type, carriedAt + carried.length - ENVELOPE_BYTES, HEADER_AT);
  bytes.writeUInt16LE(carriedAt - HEADER_AT, ENVELOPE_BYTES);
  bytes.write(header, HEADER_AT);
  bytes.set(carried, carriedAt);
  return seal(bytes);
}

/** @param bytes a frame whose envelope is valid */
export function parseBridged<Ends, Frame>(
  bytes: Buffer,
  checkEnds: Check<Ends>,
  parse: (bytes: Uint8Array) => Parsed<Frame>,
): Parsed<Ends & { readonly frame: Frame | BridgeSignal }> {
  if (bytes.length < HEADER_AT) return refuse("a bridged frame without its header");
  const carriedAt = HEADER_AT + bytes.readUInt16LE(ENVELOPE_BYTES);
  const header = jsonOf(bytes.toString("utf8", HEADER_AT, carriedAt));
  const check = shape<Header<Ends>>({ ends: checkEnds, signal: orAbsent(oneOf("open", "close")) });
  const wrong = check(header);
  if (wrong !== null) return refuse(`wrong field ${wrong}`);
  const { ends, signal } = header as Header<Ends>;
  if (signal === undefined)
    return mapParsed(parse(bytes.subarray(carriedAt)), (frame) => ({ ...ends, frame }));
  if (bytes.length !== carriedAt) return refuse("wrong length");
  return { ok: true, value: { ...ends, frame: { kind: signal } } };
}

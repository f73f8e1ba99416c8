/**
 * Encodes and parses the frames that a host passes between its peer and a switch, for peer.ts.
 * They belong to no session, so their header names only the VM and the switch.
 */
import type { BodyOf, PeerBody, PeerFrame } from "../core/pair/contract/frames.ts";
import { encodeBridged, parseBridged } from "./bridged.ts";
import { name, shape } from "./checks.ts";
import { FRAME_TYPE } from "./envelope.ts";
import { mapParsed, type Parsed } from "./parsed.ts";
import { encodeFromSwitch, encodeToSwitch, parseHostFrame, parseSwitchFrame } from "./switch.ts";

const checkEnds = shape<{ vm: string; switch: string }>({ vm: name, switch: name });

export function encodePeerBridged(
  vm: string,
  body: BodyOf<"to-switch" | "from-switch">,
): Uint8Array {
  const ends = { vm, switch: body.switch };
  return body.kind === "to-switch"
    ? encodeBridged(FRAME_TYPE.peerToSwitch, ends, body.frame, encodeToSwitch)
    : encodeBridged(FRAME_TYPE.peerFromSwitch, ends, body.frame, encodeFromSwitch);
}

export function parsePeerToSwitch(bytes: Buffer): Parsed<PeerFrame> {
  return mapParsed(parseBridged(bytes, checkEnds, parseHostFrame), ({ vm, ...body }) =>
    frameOf(vm, { ...body, kind: "to-switch" }),
  );
}

export function parsePeerFromSwitch(bytes: Buffer): Parsed<PeerFrame> {
  return mapParsed(parseBridged(bytes, checkEnds, parseSwitchFrame), ({ vm, ...body }) =>
    frameOf(vm, { ...body, kind: "from-switch" }),
  );
}

function frameOf(vm: string, body: PeerBody): PeerFrame {
  return { vm, session: null, number: 0, from: null, body };
}

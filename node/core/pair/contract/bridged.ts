/**
 * Helps a driver with bridges, on which a host reaches a switch through its peer (guest/bridge.ts).
 * The core emits `send-switch` for those too, so that observers see all of a VM's output alike.
 */
import type { SwitchId, VmId } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import { CLIENT_FRAME_BYTES } from "../../switch/contract.ts";
import type { HostFrame, ToSwitch } from "../../switch/frames.ts";
import type { PeerFrame } from "./frames.ts";

/** The frames that a driver sends on the A-link for a `send-switch` effect with a `bridge`. */
export function bridgeFramesOf(vm: VmId, id: SwitchId, frame: ToSwitch): readonly PeerFrame[] {
  invariant(frame.kind !== "bridged", "no frame crosses two bridges");
  return piecesOf(frame).map((piece) => ({
    vm,
    session: null,
    number: 0,
    from: null,
    body: { kind: "to-switch", switch: id, frame: piece },
  }));
}

function piecesOf(frame: HostFrame): readonly HostFrame[] {
  if (frame.kind !== "data" || frame.bytes.length <= CLIENT_FRAME_BYTES) return [frame];
  const pieces: HostFrame[] = [];
  for (let at = 0; at < frame.bytes.length; at += CLIENT_FRAME_BYTES) {
    const bytes = frame.bytes.subarray(at, at + CLIENT_FRAME_BYTES);
    pieces.push({ ...frame, position: frame.position + at, bytes });
  }
  return pieces;
}

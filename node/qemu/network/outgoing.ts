/**
 * Refuses a VM's calls to the outside at once, so that its programs do not wait for a timeout. Such
 * a connection could not move to the other host.
 */
import {
  checksumOf,
  ETHERNET_BYTES,
  encodePacket,
  GUEST_IP,
  HOST_IP,
  type Packet,
  PROTOCOL,
  UDP_BYTES,
} from "./frames.ts";

export interface Refusal {
  readonly reply: Buffer;
  /** The name, or the address and port, that the guest wanted. Null for a reverse lookup. */
  readonly target: string | null;
}

const DNS = { port: 53, headBytes: 12, noSuchName: 0x8183, pointerType: 12 } as const;
const PORT_UNREACHABLE = [3, 3, 0, 0, 0, 0, 0, 0];
/** An error quotes the longest IP header, and 8 bytes more (RFC 792). */
const QUOTED_BYTES = 68;
const FIRST_MULTICAST = 224;

/** Null unless the packet of this frame is a DNS query, or is for a machine beyond the host. */
export function refuseOutgoing(frame: Buffer, packet: Packet): Refusal | null {
  const { protocol, destination, body } = packet;
  const isUdp = protocol === PROTOCOL.udp;
  if ((!isUdp && protocol !== PROTOCOL.tcp) || body.length < UDP_BYTES) return null;
  const port = body.readUInt16BE(2);
  if (isUdp && port === DNS.port) return refuseQuery(packet);
  const isOnLink = destination.subarray(0, 3).equals(HOST_IP.subarray(0, 3));
  if (isOnLink || destination.readUInt8() >= FIRST_MULTICAST) return null;
  const quoted = frame.subarray(ETHERNET_BYTES, ETHERNET_BYTES + QUOTED_BYTES);
  const error = Buffer.from([...PORT_UNREACHABLE, ...quoted]);
  error.writeUInt16BE(checksumOf(error), 2);
  const reply = { protocol: PROTOCOL.icmp, source: HOST_IP, destination: GUEST_IP, body: error };
  return { reply: encodePacket(reply), target: `${destination.join(".")}:${port}` };
}

/** The name does not exist. musl would ignore any other error, and wait. */
function refuseQuery({ destination: source, body: query }: Packet): Refusal | null {
  const labels: string[] = [];
  let at = UDP_BYTES + DNS.headBytes;
  for (let length = query[at] ?? 0; length > 0; length = query[at] ?? 0) {
    labels.push(query.toString("latin1", at + 1, at + 1 + length));
    at += 1 + length;
  }
  // The question ends with an empty label, its type and its class.
  const end = at + 5;
  if (end > query.length) return null;
  const body = Buffer.from(query.subarray(0, end));
  body.writeUInt16BE(DNS.port, 0);
  body.writeUInt16BE(query.readUInt16BE(0), 2);
  body.writeUInt16BE(end, 4);
  body.writeUInt16BE(0, 6);
  body.writeUInt16BE(DNS.noSuchName, UDP_BYTES + 2);
  body.fill(0, UDP_BYTES + 6, UDP_BYTES + DNS.headBytes);
  return {
    reply: encodePacket({ protocol: PROTOCOL.udp, source, destination: GUEST_IP, body }),
    target: query.readUInt16BE(at + 1) === DNS.pointerType ? null : labels.join("."),
  };
}

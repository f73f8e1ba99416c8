/**
 * The host as a station on the VM's link. It answers ARP and DHCP, which need no state, and picks
 * out the TCP segments. Calls to the outside are refused, and every other frame is dropped.
 */
import {
  ETHER_TYPE,
  ETHERNET_BYTES,
  encodeFrame,
  encodePacket,
  encodeSegment,
  GUEST_IP,
  HOST_IP,
  HOST_MAC,
  PROTOCOL,
  parsePacket,
  parseSegment,
  type Segment,
  UDP_BYTES,
} from "./frames.ts";
import { refuseOutgoing } from "./outgoing.ts";

/** The type of the frame, then those of the addresses, their lengths and the operation. */
const ARP_REQUEST = Buffer.from("08060001080006040001", "hex");
const ARP_REPLY = Buffer.from("0001080006040002", "hex");
const DHCP_PORT = { server: 67, client: 68 } as const;
/** Offsets in a DHCP message (RFC 2131), and its least size. */
const DHCP = { yourAddress: 16, options: 240, bytes: 300 } as const;
const OPTION = { pad: 0, mask: 1, leaseTime: 51, type: 53, server: 54, end: 255 } as const;
/** DISCOVER gets OFFER, and REQUEST gets ACK. */
const REPLY_TYPES: Readonly<Record<number, number>> = { 1: 2, 3: 5 };
const BOOT_REPLY = 2;
const BROADCAST = Buffer.from([255, 255, 255, 255]);

export function frameOf(segment: Segment): Buffer {
  const body = encodeSegment(segment);
  return encodePacket({ protocol: PROTOCOL.tcp, source: HOST_IP, destination: GUEST_IP, body });
}

/** Returns the frame's TCP segment, if it has one for the host. */
export function receiveFrame(
  frame: Buffer,
  reply: (frame: Buffer) => void,
  onRefused?: (target: string) => void,
): Segment | null {
  const packet = parsePacket(frame);
  const refusal = packet && refuseOutgoing(frame, packet);
  if (refusal !== null) {
    reply(refusal.reply);
    if (refusal.target !== null) onRefused?.(refusal.target);
    return null;
  }
  if (packet?.protocol === PROTOCOL.tcp)
    return packet.destination.equals(HOST_IP) ? parseSegment(packet.body) : null;
  const answer = packet?.protocol === PROTOCOL.udp ? answerDhcp(packet.body) : answerArp(frame);
  if (answer !== null) reply(answer);
  return null;
}

function answerArp(frame: Buffer): Buffer | null {
  const request = frame.subarray(ETHERNET_BYTES);
  const isRequest = frame.subarray(12, 12 + ARP_REQUEST.length).equals(ARP_REQUEST);
  if (!isRequest || !request.subarray(24, 28).equals(HOST_IP)) return null;
  return encodeFrame(ETHER_TYPE.arp, ARP_REPLY, HOST_MAC, HOST_IP, request.subarray(8, 18));
}

function answerDhcp(datagram: Buffer): Buffer | null {
  const request = datagram.subarray(UDP_BYTES);
  if (request.length < DHCP.options || datagram.readUInt16BE(2) !== DHCP_PORT.server) return null;
  const type = REPLY_TYPES[typeOf(request.subarray(DHCP.options))];
  if (type === undefined) return null;
  const body = Buffer.alloc(UDP_BYTES + DHCP.bytes);
  body.writeUInt16BE(DHCP_PORT.server, 0);
  body.writeUInt16BE(DHCP_PORT.client, 2);
  body.writeUInt16BE(body.length, 4);
  const message = body.subarray(UDP_BYTES);
  message.set(request.subarray(0, DHCP.options));
  message.writeUInt8(BOOT_REPLY);
  message.set(GUEST_IP, DHCP.yourAddress);
  const options = [
    [OPTION.type, 1, type],
    [OPTION.server, 4, ...HOST_IP],
    // The lease never ends.
    [OPTION.leaseTime, 4, 255, 255, 255, 255],
    [OPTION.mask, 4, 255, 255, 255, 0],
    [OPTION.end],
  ];
  message.set(options.flat(), DHCP.options);
  return encodePacket({ protocol: PROTOCOL.udp, source: HOST_IP, destination: BROADCAST, body });
}

/** The DHCP message type, or 0. */
function typeOf(options: Buffer): number {
  for (let at = 0; at < options.length && options[at] !== OPTION.end; ) {
    if (options[at] === OPTION.type) return options[at + 2] ?? 0;
    at += options[at] === OPTION.pad ? 1 : 2 + (options[at + 1] ?? 0);
  }
  return 0;
}

/** The sizes of TCP segments and headers, to convert payload bytes to bytes on the wire. */

/** Linux's TCP on Ethernet: the bytes of a segment, and the segments of a first flight. */
export const SEGMENT_BYTES = 1_448;
export const INITIAL_WINDOW = 10;

/** Of each segment: Ethernet 14, IPv4 20, and TCP with timestamps 32. */
const HEADER_BYTES = 66;
/** The share of a full link that carries payload. */
export const PAYLOAD_SHARE = SEGMENT_BYTES / (SEGMENT_BYTES + HEADER_BYTES);

/** The bytes that one message takes on the wire, with the headers of its packets. */
export function wireBytesOf(payloadBytes: number): number {
  return payloadBytes + HEADER_BYTES * Math.ceil(payloadBytes / SEGMENT_BYTES);
}

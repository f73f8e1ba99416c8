/** Linux's TCP on Ethernet: the bytes of a segment, and the segments of a first flight. */
export const SEGMENT_BYTES = 1_448;
export const INITIAL_WINDOW = 10;

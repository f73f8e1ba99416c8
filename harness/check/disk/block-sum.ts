/**
 * MurmurHash3 (x86, 32 bits, seed 0) of a block; see docs/internals/protocol/disk-format.md. It is
 * separate from the hosts' implementation so that the audit can detect a bug there.
 */
export function blockSum(bytes: Buffer): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let state = 0;
  for (let at = 0; at < bytes.length; at += 4) {
    const scrambled = Math.imul(
      rotated(Math.imul(view.getInt32(at, true), 0xcc9e2d51), 15),
      0x1b873593,
    );
    state = (Math.imul(rotated(state ^ scrambled, 13), 5) + 0xe6546b64) | 0;
  }
  return finished(state ^ bytes.length);
}

const rotated = (word: number, by: number): number => (word << by) | (word >>> (32 - by));

function finished(state: number): number {
  const first = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}

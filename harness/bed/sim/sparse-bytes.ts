/** A sparse, copy-on-write byte array. Unwritten ranges read as zeros. */
import { BLOCK_SIZE, eachBlock } from "../../../node/core/units.ts";

const ZEROS = new Uint8Array(BLOCK_SIZE);

export class SparseBytes {
  /** The length of the file: at least the end of the last byte written. */
  size = 0;
  #chunks = new Map<number, Uint8Array>();
  /** Unshared chunks, which can be changed in place. */
  readonly #own = new Set<number>();

  /** A copy. */
  read(offset: number, length: number): Uint8Array {
    const result = allocate(length);
    eachBlock(offset, length, (index, from, at, count) => {
      const chunk = this.#chunks.get(index);
      if (chunk === undefined) return;
      result.set(count === BLOCK_SIZE ? chunk : chunk.subarray(from, from + count), at);
    });
    return result;
  }

  /** Takes ownership of `bytes`. */
  write(offset: number, bytes: Uint8Array): void {
    this.size = Math.max(this.size, offset + bytes.length);
    const first = Math.floor(offset / BLOCK_SIZE);
    const from = offset - first * BLOCK_SIZE;
    if (from + bytes.length <= BLOCK_SIZE) {
      this.#writePiece(first, from, bytes);
      return;
    }
    eachBlock(offset, bytes.length, (index, start, at, count) =>
      this.#writePiece(index, start, bytes.subarray(at, at + count)),
    );
  }

  truncate(size: number): void {
    if (size >= this.size) return;
    const kept = Math.ceil(size / BLOCK_SIZE);
    this.write(size, new Uint8Array(kept * BLOCK_SIZE - size));
    for (const index of this.#chunks.keys()) if (index >= kept) this.#chunks.delete(index);
    this.size = size;
  }

  /** Takes over the other's content. */
  become(other: SparseBytes): void {
    this.#chunks = new Map(other.share());
    this.#own.clear();
    this.size = other.size;
  }

  /** Returns the 4 KiB chunks by number. Both sides must copy a chunk before changing it. */
  share(): ReadonlyMap<number, Uint8Array> {
    this.#own.clear();
    return this.#chunks;
  }

  /** The written ranges, at most 4 KiB each. */
  ranges(): readonly { readonly offset: number; readonly bytes: Uint8Array }[] {
    this.#own.clear();
    return [...this.#chunks].map(([index, bytes]) => ({ offset: index * BLOCK_SIZE, bytes }));
  }

  /** Counts the 4 KiB chunks that differ. */
  countDifferent(other: SparseBytes): number {
    const theirs = other.share();
    const all = new Set([...this.#chunks.keys(), ...theirs.keys()]);
    const isEqual = (index: number): boolean => {
      const mine = this.#chunks.get(index) ?? ZEROS;
      const its = theirs.get(index) ?? ZEROS;
      return mine === its || Buffer.compare(mine, its) === 0;
    };
    return [...all].filter((index) => !isEqual(index)).length;
  }

  #writePiece(index: number, from: number, piece: Uint8Array): void {
    if (piece.length < BLOCK_SIZE) {
      this.#ownChunk(index).set(piece, from);
      return;
    }
    this.#chunks.set(index, piece);
    this.#own.delete(index);
  }

  #ownChunk(index: number): Uint8Array {
    const known = this.#chunks.get(index);
    if (known !== undefined && this.#own.has(index)) return known;
    const chunk = copyOf(known);
    this.#chunks.set(index, chunk);
    this.#own.add(index);
    return chunk;
  }
}

const SLAB = 16 * BLOCK_SIZE;
let slab = new ArrayBuffer(SLAB);
let slabUsed = 0;

/** Returns zeroed bytes. Small reads share a buffer, because creating one is slow. */
function allocate(length: number): Uint8Array {
  if (length > BLOCK_SIZE) return new Uint8Array(length);
  if (slabUsed + length > SLAB) {
    slab = new ArrayBuffer(SLAB);
    slabUsed = 0;
  }
  const bytes = new Uint8Array(slab, slabUsed, length);
  slabUsed += Math.ceil(length / 8) * 8;
  return bytes;
}

/** Avoids `slice`, which shares the bytes if the chunk is a Buffer. */
function copyOf(chunk: Uint8Array | undefined): Uint8Array {
  return chunk === undefined ? new Uint8Array(BLOCK_SIZE) : new Uint8Array(chunk);
}

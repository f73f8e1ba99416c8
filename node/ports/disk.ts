/**
 * A host's raw disk: bytes at offsets, behind a volatile write cache. If the process is killed, any
 * subset of the 512-byte sectors written since the last completed flush may be lost, regardless of
 * write order. A sector is never torn.
 */
export interface RawDisk {
  /**
   * The end offset of the furthest write or extension, including cached ones, possibly rounded up
   * to a sector. 0 if nothing was ever written.
   */
  readonly size: number;
  /**
   * Reflects every earlier write, flushed or not, and reads zeros beyond `size`. The caller owns
   * the result.
   *
   * @throws Error with a `code` (`EIO`, …) when the bytes cannot be read
   */
  read(offset: number, length: number): Uint8Array;
  /**
   * Never throws. Later flushes report any error.
   *
   * @param isGiven true if `bytes` will not change again, so the disk may keep it without a copy
   */
  write(offset: number, bytes: Uint8Array, isGiven?: boolean): void;
  /** Raises `size` without writing. It is cached, and fails, like a write. */
  extend(size: number): void;
  /**
   * Makes every earlier write durable. Calls complete in order, and queued calls share one flush.
   *
   * @param done called asynchronously with null on success, or an error code (`EIO`, `ENOSPC`, …).
   *   After one failure every flush fails until `reopen`, since the disk's contents are unknown.
   */
  flush(done: (error: string | null) => void): void;
  /**
   * Drops the cache and forgets a failure, as a restart would. No flush may be in progress. The
   * disk may have been replaced meanwhile, and a fault that persists fails the next call again.
   * @throws Error with a `code` when the disk cannot be opened
   */
  reopen(): void;
}

/** Returns a disk's error code as a value. Other errors are bugs and propagate. */
export function attempt<Read>(read: () => Read): Read | { readonly error: string } {
  try {
    return read();
  } catch (error: unknown) {
    if (error instanceof Error && "code" in error) return { error: String(error.code) };
    throw error;
  }
}

/**
 * The entries of the VM's input log that the standby has not acknowledged. In lockstep the active
 * host appends each entry before it executes it, and resends these in a new session. Input waits
 * while the log `isFull`. Rule numbers refer to docs/internals/protocol.
 */

import type { Entry } from "../../machine/entry.ts";
import { BLOCK_SIZE } from "../../units.ts";

/** Bounds of the unacknowledged log that limit its memory and the time to resend it (rule LS4). */
const ENTRIES_MAX = 1_024;
const BYTES_MAX = 4 * 1024 * 1024;
/** Bytes of overhead per segment, which dominate when many clients send little. */
const SEGMENT_HEADER = 20;

export class InputLog {
  /** The highest entry that the standby holds. */
  received = 0;
  /** Client bytes that the standby buffers because its machine has not caught up. */
  bufferedBytes = 0;
  #entries: Entry[] = [];
  #bytes = 0;

  get entries(): readonly Entry[] {
    return this.#entries;
  }

  get isFull(): boolean {
    return this.#entries.length >= ENTRIES_MAX || this.#bytes >= BYTES_MAX;
  }

  append(entries: readonly Entry[], isBuffered: boolean): void {
    this.#entries.push(...entries);
    const size = entries.reduce((sum, entry) => sum + bytesOf(entry), 0);
    this.#bytes += size;
    if (isBuffered) this.bufferedBytes += size;
  }

  acknowledged(upTo: number): void {
    this.received = Math.max(this.received, upTo);
    const first = this.#entries[0];
    if (first === undefined || first.i > upTo) return;
    for (const entry of this.#entries.splice(0, upTo - first.i + 1)) this.#bytes -= bytesOf(entry);
  }

  startAfter(entry: number): void {
    this.received = entry;
    this.#entries = [];
    this.#bytes = 0;
  }
}

export function bytesOf(entry: Entry): number {
  if (entry.kind === "dr" && entry.request.kind === "stage")
    return entry.request.blocks.length * BLOCK_SIZE;
  if (entry.kind === "checkpoint") return entry.bytes.length;
  if (entry.kind !== "input") return 0;
  return entry.segments.reduce((sum, { bytes }) => sum + bytes.length + SEGMENT_HEADER, 0);
}

/**
 * Sends a snapshot of the VM's memory to the standby when it joins in lockstep. lockstep/join.ts
 * reads the snapshot from the machine (this host's instance of the VM) piece by piece, and `take`
 * cuts those into frames at a pace that leaves room for other traffic.
 */

import type { Instant, Milliseconds } from "../../units.ts";
import { Pacer } from "./pacer.ts";

/** Most bytes in flight. */
const WINDOW_MAX = 1024 * 1024;

interface Part {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

export class MachineCopy {
  isReading = false;
  /** The rest of what was last read from the machine. */
  #unsent: Part | null = null;
  readonly #inFlight: { readonly bytes: number; readonly sentAt: Instant }[] = [];
  readonly #pacer = new Pacer();

  get isAcknowledged(): boolean {
    return this.#inFlight.length === 0;
  }

  /** The delay of the last acknowledgement. */
  get delay(): Milliseconds {
    return this.#pacer.delay;
  }

  /** Returns whether to read from the machine: all is sent, and no read is in progress. */
  beginRead(): boolean {
    if (this.isReading || this.#unsent !== null) return false;
    this.isReading = true;
    return true;
  }

  read({ bytes, isLast }: Part): void {
    this.isReading = false;
    this.#unsent = { bytes, isLast };
  }

  /** The next part to send, if the pacer allows one. */
  take(rateKBps: number, now: Instant): Part | null {
    const unsent = this.#unsent;
    if (unsent === null) return null;
    const inFlight = this.#inFlight.reduce((sum, { bytes }) => sum + bytes, 0);
    const size = this.#pacer.allowance(inFlight, WINDOW_MAX, now);
    if (size === 0) return null;
    const bytes = unsent.bytes.subarray(0, size);
    const rest = unsent.bytes.subarray(size);
    this.#unsent = rest.length === 0 ? null : { bytes: rest, isLast: unsent.isLast };
    this.#inFlight.push({ bytes: bytes.length, sentAt: now });
    this.#pacer.sent(bytes.length, rateKBps, now);
    return { bytes, isLast: unsent.isLast && rest.length === 0 };
  }

  /** Returns false if no part was in flight. */
  acknowledged(now: Instant): boolean {
    const part = this.#inFlight.shift();
    if (part !== undefined) this.#pacer.acknowledged(part.bytes, now - part.sentAt);
    return part !== undefined;
  }
}

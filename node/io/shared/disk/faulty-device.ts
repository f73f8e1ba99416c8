/** Injects disk faults between a host and its disk file. Without a fault, calls pass through. */
import type { DiskCall, DiskFault } from "../../../core/faults/hardware.ts";
import { BLOCK_SIZE } from "../../../core/units.ts";
import type { FileDevice, FlushFigures } from "./file-device.ts";

type Done = (error: string | null) => void;

/** The most timer lateness that later flushes make up for. More means that the machine stalled. */
const OVERSHOOT_MAX_MS = 1;

export class FaultyDevice implements FileDevice {
  readonly #device: FileDevice;
  readonly #onAffected: () => void;
  #fault: DiskFault = { kind: "none" };
  /** Set once a write was lost. Reads fail too from then on, since they would return stale data. */
  #failure: string | null = null;
  /** Flushes that have not begun. One runs at a time, so that they complete in order. */
  #waiting: Done[] = [];
  #isFlushing = false;
  #delay: NodeJS.Timeout | null = null;
  #timedFlushes = 0;
  /** Total lateness of timers, which have 1 ms resolution. Later flushes wait that much less. */
  #overshootMs = 0;

  /** @param onAffected called for each disk call that a fault changes */
  constructor(device: FileDevice, onAffected: () => void) {
    this.#device = device;
    this.#onAffected = onAffected;
  }

  get size(): number {
    return this.#device.size;
  }

  get figures(): FlushFigures {
    return this.#device.figures;
  }

  get isIdle(): boolean {
    if (this.#isFlushing || this.#waiting.length > 0) return false;
    const keepsCache = this.#failure !== null || this.#fault.kind === "lost-flushes";
    return keepsCache || this.#device.isIdle;
  }

  /** Replaces the previous fault. Flushes that it held back continue under the new one. */
  setFault(fault: DiskFault): void {
    this.#fault = fault;
    if (this.#delay !== null) clearTimeout(this.#delay);
    this.#delay = null;
    this.#schedule();
  }

  /** Every call fails until `reopen`, as after a drive was pulled. */
  unplug(): void {
    this.#failure ??= "ENODEV";
  }

  read(offset: number, length: number): Uint8Array {
    const code = this.#errorOf("read") ?? this.#failure;
    if (code !== null) throw Object.assign(new Error(`the disk cannot be read: ${code}`), { code });
    return this.#device.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array, isGiven?: boolean): void {
    this.#failure = this.#errorOf("write") ?? this.#failure;
    if (this.#failure === null) this.#device.write(this.#placeOf(offset, bytes), bytes, isGiven);
  }

  extend(size: number): void {
    this.#failure = this.#errorOf("write") ?? this.#failure;
    if (this.#failure === null) this.#device.extend(size);
  }

  flush(done: Done): void {
    this.#waiting.push(done);
    this.#schedule();
  }

  reopen(): void {
    this.#device.reopen();
    this.#failure = null;
  }

  close(): void {
    if (this.#delay !== null) clearTimeout(this.#delay);
    this.#device.close();
  }

  #errorOf(call: DiskCall): string | null {
    if (this.#fault.kind !== "error" || !this.#fault.on.includes(call)) return null;
    this.#onAffected();
    return this.#fault.code;
  }

  #placeOf(offset: number, bytes: Uint8Array): number {
    const fault = this.#fault;
    if (fault.kind !== "misdirected" || bytes.length !== BLOCK_SIZE) return offset;
    if (offset < fault.from || offset === fault.onto) return offset;
    this.#fault = { kind: "none" };
    this.#onAffected();
    return fault.onto;
  }

  #schedule(): void {
    if (this.#isFlushing || this.#delay !== null || this.#waiting.length === 0) return;
    const fault = this.#fault;
    if (fault.kind === "stall" || fault.kind === "slow") this.#onAffected();
    if (fault.kind === "slow") this.#delay = setTimeout(() => this.#flushWaiting(), fault.ms);
    else if (fault.kind !== "stall") this.#flushWaiting();
  }

  #flushWaiting(): void {
    const served = this.#waiting;
    this.#waiting = [];
    this.#delay = null;
    this.#isFlushing = true;
    const end: Done = (error) => {
      for (const done of served) done(error ?? this.#failure);
      this.#isFlushing = false;
      this.#schedule();
    };
    this.#failure = this.#errorOf("flush") ?? this.#failure;
    const isSkipped = this.#fault.kind === "lost-flushes";
    if (isSkipped) this.#onAffected();
    if (isSkipped || this.#failure !== null) setImmediate(end, this.#failure);
    else this.#device.flush(this.#fault.kind === "timed" ? this.#paced(this.#fault, end) : end);
  }

  /** Delays the completion of a flush until it has lasted the next duration in `flushMs`. */
  #paced({ flushMs }: { readonly flushMs: readonly number[] }, end: Done): Done {
    const dueAt = performance.now() + (flushMs[this.#timedFlushes % flushMs.length] ?? 0);
    this.#timedFlushes += 1;
    return (error) => {
      const leftMs = Math.max(0, dueAt - performance.now());
      const waitMs = Math.round(leftMs - this.#overshootMs);
      const flushedAt = performance.now();
      const finish = (): void => {
        const overshootMs = this.#overshootMs + performance.now() - flushedAt - leftMs;
        this.#overshootMs = Math.min(overshootMs, OVERSHOOT_MAX_MS);
        end(error);
      };
      if (waitMs > 0) setTimeout(finish, waitMs);
      else finish();
    };
  }
}

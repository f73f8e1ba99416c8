/**
 * Reports when a guest waits long for its disk. It still answers a ping then, but commits nothing,
 * so a live cluster counts the wait as downtime.
 */
import type { NbdDevice } from "../block/nbd-server.ts";

/** A shorter wait is not reported. */
export const DISK_WAIT_MIN_MS = 100;
const TICK_MS = 25;
/** The disk is in use for this long after a request. An idle one costs no ticks. */
const IN_USE_MS = 1_000;

export interface DiskWait {
  readonly isOver: boolean;
  readonly waitedUs: number;
}

/**
 * A wait is that of the oldest request, from the end of the wait before it. A host that is stalled
 * itself reads no requests, so its stall is a wait too if the guest has just used the disk.
 */
class WaitTimer {
  readonly #report: (wait: DiskWait) => void;
  /** Oldest first. */
  readonly #pending = new Set<object>();
  #ticker: NodeJS.Timeout | null = null;
  #tickedAt = 0;
  #since = 0;
  #isReported = false;

  constructor(report: (wait: DiskWait) => void) {
    this.#report = report;
  }

  begin(request: object): void {
    if (this.#pending.size === 0) this.#since = performance.now();
    this.#pending.add(request);
    this.#startTicks();
  }

  end(request: object): void {
    const [oldest] = this.#pending;
    this.#pending.delete(request);
    if (request !== oldest) return;
    this.#reportIfLong(this.#since, true);
    this.#isReported = false;
    this.#since = performance.now();
    this.#startTicks();
  }

  #startTicks(): void {
    if (this.#ticker !== null || this.#isReported) return;
    this.#tickedAt = performance.now();
    this.#ticker = setInterval(() => this.#tick(), TICK_MS).unref();
  }

  /** The ticks stop once a wait is reported, since that of a stopped guest never ends. */
  #tick(): void {
    this.#isReported = this.#pending.size > 0 && this.#reportIfLong(this.#since, false);
    if (!this.#isReported) this.#reportIfLong(this.#tickedAt + TICK_MS, true);
    this.#tickedAt = performance.now();
    if (!this.#isReported && this.#tickedAt - this.#since < IN_USE_MS) return;
    clearInterval(this.#ticker ?? undefined);
    this.#ticker = null;
  }

  #reportIfLong(since: number, isOver: boolean): boolean {
    const waitedMs = performance.now() - since;
    if (waitedMs < DISK_WAIT_MIN_MS) return false;
    this.#report({ isOver, waitedUs: Math.round(1_000 * waitedMs) });
    return true;
  }
}

export function withDiskWaits(device: NbdDevice, report: (wait: DiskWait) => void): NbdDevice {
  const timer = new WaitTimer(report);
  const timed = <Result extends unknown[]>(done: (...result: Result) => void): typeof done => {
    const finish = (...result: Result): void => {
      timer.end(finish);
      done(...result);
    };
    timer.begin(finish);
    return finish;
  };
  return {
    size: device.size,
    read: (offset, length, done) => device.read(offset, length, timed(done)),
    write: (offset, bytes, done) => device.write(offset, bytes, timed(done)),
    flush: (done) => device.flush(timed(done)),
  };
}

/**
 * Reports when a guest waits long for its disk. It still answers a ping then, but commits nothing,
 * so a live cluster counts the wait as downtime.
 */
import type { NbdDevice } from "../block/nbd-server.ts";

/** A shorter wait is not reported. */
export const DISK_WAIT_MIN_MS = 100;

export interface DiskWait {
  readonly isOver: boolean;
  readonly waitedUs: number;
}

/** A wait is that of the oldest request, from the end of the wait before it. */
export function withDiskWaits(device: NbdDevice, report: (wait: DiskWait) => void): NbdDevice {
  /** Oldest first. */
  const pending = new Set<object>();
  let since = 0;
  let isReported = false;
  const waitedUs = (): number => Math.round(1_000 * (performance.now() - since));
  const timer = setTimeout(() => {
    isReported = pending.size > 0;
    if (isReported) report({ isOver: false, waitedUs: waitedUs() });
  }, DISK_WAIT_MIN_MS).unref();
  const startWait = (): void => {
    since = performance.now();
    timer.refresh();
  };
  const timed = <Result extends unknown[]>(done: (...result: Result) => void): typeof done => {
    const finish = (...result: Result): void => {
      const [oldest] = pending;
      pending.delete(finish);
      if (finish === oldest) {
        if (isReported) report({ isOver: true, waitedUs: waitedUs() });
        isReported = false;
        if (pending.size > 0) startWait();
      }
      done(...result);
    };
    if (pending.size === 0) startWait();
    pending.add(finish);
    return finish;
  };
  return {
    size: device.size,
    read: (offset, length, done) => device.read(offset, length, timed(done)),
    write: (offset, bytes, done) => device.write(offset, bytes, timed(done)),
    flush: (done) => device.flush(timed(done)),
  };
}

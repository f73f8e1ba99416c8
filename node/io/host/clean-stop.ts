/**
 * Tells a clean stop from a crash, with a marker file beside the disk. A host writes it just before
 * a requested exit, and reads it at its next start.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { Page } from "../../core/disk/page.ts";

const STOPPED = ".stopped";

/**
 * Records a stop with no write in flight. No block can be torn then, so the next start treats a
 * checksum mismatch as corruption. The file holds the `startId` from the host's persisted metadata
 * (`Page`). The next start changes that id, which invalidates the file.
 */
export function recordCleanStop(diskFile: string, { startId }: Page): void {
  try {
    writeFileSync(diskFile + STOPPED, `${startId}\n`, { flush: true });
  } catch {
    // Without the record, the stop counts as a crash.
  }
}

export function wasStoppedCleanly(diskFile: string, page: Page | null): boolean {
  try {
    return page !== null && readFileSync(diskFile + STOPPED, "utf8") === `${page.startId}\n`;
  } catch {
    return false;
  }
}

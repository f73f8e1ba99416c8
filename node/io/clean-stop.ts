/**
 * Records a stop with no write in flight, in a file beside the disk. No block can be torn then, so
 * the next start treats a checksum mismatch as corruption. The file names the start that it ended,
 * and so expires with the next one.
 */
import { readFileSync, writeFileSync } from "node:fs";
import type { Page } from "../core/disk/page.ts";

const pathOf = (diskFile: string): string => `${diskFile}.stopped`;

export function recordCleanStop(diskFile: string, { startId }: Page): void {
  try {
    writeFileSync(pathOf(diskFile), `${startId}\n`, { flush: true });
  } catch {
    // Without the record, the stop counts as a crash.
  }
}

export function wasStoppedCleanly(diskFile: string, page: Page | null): boolean {
  try {
    return page !== null && readFileSync(pathOf(diskFile), "utf8") === `${page.startId}\n`;
  } catch {
    return false;
  }
}

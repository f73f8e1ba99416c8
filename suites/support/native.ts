/** For tests that mount a volume. */

import { existsSync, readdirSync, readFileSync } from "node:fs";
import { requireMountTools } from "../../harness/bed/process/mount-tools.ts";
import { messageOf } from "../../harness/support/errors.ts";
import { BLOCK_SIZE } from "../../node/core/units.ts";
import type { StoredVolume } from "../../node/native/volume.ts";

/** Options for `t.test`. With FAULTLINE_REQUIRE_TOOLS=1 a missing tool fails the test. */
export function needsMount(): { skip: string | false; timeout: number } {
  let skip: string | false = false;
  try {
    requireMountTools(process.env);
  } catch (error: unknown) {
    if (process.env["FAULTLINE_REQUIRE_TOOLS"] !== "1") skip = messageOf(error);
  }
  return { skip, timeout: 180_000 };
}

/** The loop devices that are attached to a sandbox's disk. */
export function sandboxLoops(): readonly string[] {
  return readdirSync("/sys/block").filter((name) => {
    const file = `/sys/block/${name}/loop/backing_file`;
    return existsSync(file) && /\/disk\b/.test(readUnlessGone(file));
  });
}

/** The ids of the processes whose command line has all these texts. */
export function processesWith(...texts: readonly string[]): readonly string[] {
  return readdirSync("/proc").filter(
    (pid) =>
      /^\d+$/.test(pid) &&
      texts.every((text) => readUnlessGone(`/proc/${pid}/cmdline`).includes(text)),
  );
}

function readUnlessGone(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

/** A disk that holds these writes, also those that are added later. */
export function storedOf(writes: readonly { lba: number; data: Uint8Array }[]): StoredVolume {
  return {
    isEmpty: writes.length === 0,
    isWritten: (lba) => writes.some((it) => it.lba === lba),
    read(first, count, done) {
      const bytes = new Uint8Array(count * BLOCK_SIZE);
      for (const { lba, data } of writes)
        if (lba >= first && lba < first + count) bytes.set(data, (lba - first) * BLOCK_SIZE);
      done(bytes);
    },
  };
}

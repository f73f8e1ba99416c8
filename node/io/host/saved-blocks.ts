/**
 * Saves the blocks that an operator discards to a file beside the disk
 * (docs/internals/protocol/disk-format.md, "Saved blocks"), so that a split brain's losses can be
 * inspected. The file starts with the host's metadata page: its persisted protocol state.
 */
import { open, rm } from "node:fs/promises";
import { dirname } from "node:path";
import type { Page } from "../../core/disk/page.ts";
import type { VerifiedBlock } from "../../core/disk/read-blocks.ts";
import type { BlockRuns } from "../../core/pair/contract/frames.ts";
import { blocksOfRuns } from "../../core/pair/state/keys.ts";
import type { HostDisk } from "../shared/disk/host-disk.ts";
import { codeOf } from "../shared/process/end-process.ts";

export type SaveBlocks = (
  page: Page,
  blocks: readonly BlockRuns[],
  done: (saved: { readonly file: string } | { readonly error: string }) => void,
  name?: string,
) => void;

/** Blocks read at a time: 1 MiB. */
const READ_AT_ONCE = 256;

/**
 * @param diskPath the file is created beside it, by default named after the discarded generation
 */
export function createSaver(diskPath: string, disk: HostDisk): SaveBlocks {
  return (page, blocks, done, name) => {
    const file = `${diskPath}.saved-${name ?? page.gen?.id.slice(0, 8) ?? "none"}`;
    save(file, disk, page, blocks).then(
      () => done({ file }),
      async (error: unknown) => {
        // A partial file is useless, and may occupy the last free space in the disk's folder.
        await rm(file, { force: true }).catch(() => undefined);
        done({ error: codeOf(error) });
      },
    );
  };
}

/** Writes one JSON line for the page and one per block (in base64), then syncs file and folder. */
async function save(
  path: string,
  disk: HostDisk,
  page: Page,
  blocks: readonly BlockRuns[],
): Promise<void> {
  const file = await open(path, "w", 0o600);
  try {
    // Not `write`, which makes a short write without an error when the disk fills up.
    await file.appendFile(`${JSON.stringify({ format: 1, page })}\n`);
    for (const runs of blocks) {
      const size = page.volumes.find(({ id }) => id === runs.volume)?.blocks ?? 0;
      const lbas = blocksOfRuns(runs, size);
      for (let at = 0; at < lbas.length; at += READ_AT_ONCE) {
        const read = await readSome(disk, runs.volume, lbas.slice(at, at + READ_AT_ONCE));
        await file.appendFile(read.map(jsonLineOf).join(""));
      }
    }
    await file.sync();
  } finally {
    await file.close();
  }
  const folder = await open(dirname(path), "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

function readSome(
  disk: HostDisk,
  volume: number,
  lbas: readonly number[],
): Promise<readonly VerifiedBlock[]> {
  return new Promise((resolve, reject) => {
    disk.readBlocks(volume, lbas, (read) => {
      if ("error" in read) reject(Object.assign(new Error(read.error), { code: read.error }));
      else resolve(read);
    });
  });
}

function jsonLineOf({ volume, lba, sum, isBad, data }: VerifiedBlock): string {
  const bytes = Buffer.from(data).toString("base64");
  return `${JSON.stringify({ volume, lba, sum, isBad, data: bytes })}\n`;
}

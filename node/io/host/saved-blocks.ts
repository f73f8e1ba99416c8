/**
 * Saves blocks that are about to be overwritten to a file beside the disk
 * (docs/internals/protocol/disk-format.md, "Saved blocks"): the discarded side of a split brain, or
 * the volume of a replaced site. A file gets its name once it is whole, and replaces no other.
 */

import { constants, existsSync } from "node:fs";
import { appendFile, open, rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { sumOfBlock } from "../../core/block-sum.ts";
import type { Page } from "../../core/disk/page.ts";
import type { VerifiedBlock } from "../../core/disk/read-blocks.ts";
import { GUEST_VOLUME } from "../../core/dr/copy.ts";
import type { HostEffect } from "../../core/pair/contract/contract.ts";
import { blocksOfRuns } from "../../core/pair/state/keys.ts";
import type { HostDisk } from "../shared/disk/host-disk.ts";
import { codeOf } from "../shared/process/end-process.ts";

type Request<Kind> = Extract<HostEffect, { readonly kind: Kind }>;
type Outcome = { readonly file: string } | { readonly error: string };

export type SaveBlocks = (
  request: Request<"save-blocks" | "save-part">,
  done: (saved: Outcome) => void,
) => void;

/** Blocks read at a time: 1 MiB. */
const READ_AT_ONCE = 256;
/** Does not create the file, so a save fails if its earlier parts were deleted. */
const APPEND = { flag: constants.O_WRONLY | constants.O_APPEND } as const;

/** Requests run one at a time, so an abandoned save cannot write into the next. */
export function createSaver(diskPath: string, disk: HostDisk): SaveBlocks {
  const file = new SavedFile(diskPath);
  let last = file.discard();
  return (request, done) => {
    last = last
      .then(() =>
        request.kind === "save-part" ? savePart(file, request) : saveOwnDisk(file, disk, request),
      )
      .then(
        (path) => done({ file: path }),
        async (error: unknown) => {
          await file.discard();
          done({ error: codeOf(error) });
        },
      );
  };
}

/** One JSON line for the host's metadata page, and one for each block. */
class SavedFile {
  readonly partial: string;
  readonly #diskPath: string;

  constructor(diskPath: string) {
    this.partial = `${diskPath}.saving`;
    this.#diskPath = diskPath;
  }

  begin(page: Page): Promise<void> {
    return writeFile(this.partial, `${JSON.stringify({ format: 1, page })}\n`, { mode: 0o600 });
  }

  append(blocks: readonly VerifiedBlock[]): Promise<void> {
    return appendFile(this.partial, blocks.map(jsonLineOf).join(""), APPEND);
  }

  async finish(name: string): Promise<string> {
    const wanted = `${this.#diskPath}.saved-${name}`;
    let path = wanted;
    for (let copy = 2; existsSync(path); copy += 1) path = `${wanted}.${copy}`;
    await sync(this.partial);
    await rename(this.partial, path);
    await sync(dirname(path));
    return path;
  }

  /** A partial file is useless, and may occupy the last free space in the disk's folder. */
  discard(): Promise<void> {
    return rm(this.partial, { force: true }).catch(() => undefined);
  }
}

async function savePart(file: SavedFile, { page, part }: Request<"save-part">): Promise<string> {
  if (part.isFirst) await file.begin(page);
  await file.append(
    part.blocks.map((block) => ({
      ...block,
      volume: GUEST_VOLUME,
      sum: sumOfBlock(block.data),
      isBad: false,
    })),
  );
  return part.isLast ? file.finish(part.name) : file.partial;
}

/** The core asks for this only while no VM runs here, and this disk is the copy to discard. */
async function saveOwnDisk(
  file: SavedFile,
  disk: HostDisk,
  { page, blocks }: Request<"save-blocks">,
): Promise<string> {
  await file.begin(page);
  for (const runs of blocks) {
    const size = page.volumes.find(({ id }) => id === runs.volume)?.blocks ?? 0;
    const lbas = blocksOfRuns(runs, size);
    for (let at = 0; at < lbas.length; at += READ_AT_ONCE)
      await file.append(await readSome(disk, runs.volume, lbas.slice(at, at + READ_AT_ONCE)));
  }
  return file.finish(page.gen?.id.slice(0, 8) ?? "none");
}

async function sync(path: string): Promise<void> {
  const handle = await open(path, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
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

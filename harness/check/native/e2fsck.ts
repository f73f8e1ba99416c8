/** Runs e2fsck on a scratch image of the ext4 file system in a host's disk. */
import { open, rm } from "node:fs/promises";
import { execa } from "execa";
import type { FieldsOf } from "../../record/events.ts";
import { messageOf } from "../../support/errors.ts";
import { type CopySide, usedExtents } from "../disk/block-compare.ts";
import { BLOCK_BYTES, type DiskBytes, readDisk } from "../disk/disk-image.ts";

type Finding = Omit<FieldsOf<"fsck">, "host">;

export interface FsckOptions {
  /** A file to create and remove. The disk itself is only read. */
  readonly scratch: string;
  readonly path: string;
  /** The journal was not written, so damage that e2fsck repairs unattended is expected. */
  readonly isUnjournaled: boolean;
  /** A pool's storage, whose metadata does not say whether it is whole. */
  readonly isOnlyCopy?: boolean;
  /** May read `scratch`, if its file system is clean. */
  readonly onClean?: () => Promise<void>;
}

const TIMEOUT_MS = 120_000;
/** e2fsck's exit status has this bit for errors that remain. Higher bits mean that it failed. */
const UNCORRECTED = 4;

export async function fsckCopy(disk: DiskBytes, options: FsckOptions): Promise<Finding> {
  const skipped = (why: string): Finding => ({ result: "skipped", why: `not checked, ${why}` });
  try {
    const image = readDisk(disk);
    const [vm] = image.kind === "formatted" ? image.vms : [];
    const [volume] = vm?.volumes ?? [];
    if (image.kind === "blank" || vm === undefined || volume === undefined) return skipped("blank");
    const copy = vm.page?.copy ?? "without metadata";
    if (options.isOnlyCopy !== true && !["in-sync", "ahead", "behind"].includes(copy))
      return skipped(copy);
    const isSound = await extract({ disk, vm, volume }, image.blocksPerExtent, options.scratch);
    const finding = isSound ? await fsck(options) : skipped("it has corrupt blocks");
    if (finding.result === "clean") await options.onClean?.();
    return finding;
  } catch (error: unknown) {
    return { result: "failed", why: messageOf(error) };
  } finally {
    await rm(options.scratch, { force: true });
  }
}

/** Copies the volume to a sparse file. Stops with false at a corrupt block. */
async function extract(copy: CopySide, perExtent: number, path: string): Promise<boolean> {
  const file = await open(path, "w", 0o600);
  const zeros = Buffer.alloc(BLOCK_BYTES * perExtent);
  try {
    await file.truncate(BLOCK_BYTES * copy.volume.blocks);
    for (const { first, bytes, isCorrupt } of usedExtents(copy, perExtent)) {
      if (isCorrupt) return false;
      if (bytes.equals(zeros)) continue;
      const at = BLOCK_BYTES * first;
      const { bytesWritten } = await file.write(bytes, 0, bytes.length, at);
      if (bytesWritten < bytes.length) throw new Error(`${path}: the disk is full`);
    }
    return true;
  } finally {
    await file.close();
  }
}

/** The file system was never unmounted, so its journal is replayed first, as a mount would. */
async function fsck({ scratch, path, isUnjournaled }: FsckOptions): Promise<Finding> {
  const steps = isUnjournaled ? [["-fp"]] : [["-p", "-E", "journal_only"], ["-fn"]];
  for (const args of steps) {
    const { exitCode, all, shortMessage } = await execa("e2fsck", [...args, scratch], {
      env: { PATH: path, LC_ALL: "C" },
      stdin: "ignore",
      all: true,
      reject: false,
      timeout: TIMEOUT_MS,
    });
    if (exitCode === undefined) return { result: "failed", why: shortMessage ?? "e2fsck failed" };
    if (exitCode < UNCORRECTED) continue;
    const lines = all.replaceAll(scratch, "volume").split("\n");
    const [first = ""] = lines.filter((line) => !/^(e2fsck \d|Pass \d|\s*$)/.test(line));
    const isDamage = (exitCode & UNCORRECTED) !== 0 || /superblock/i.test(all);
    return { result: isDamage ? "errors" : "failed", why: `e2fsck: ${first}` };
  }
  return { result: "clean", why: isUnjournaled ? "clean or safely repaired" : "clean" };
}

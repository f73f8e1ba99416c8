/**
 * Inspects disks that outlive their cluster: the folder of `up --data`, and the compose volumes. A
 * cluster calls these functions before it starts, to adopt the stored identity and to refuse data
 * that it would damage.
 */

import { accessSync, constants, existsSync, readdirSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { STORAGE } from "../../../node/core/pool/contract.ts";
import { openDiskFile, readDisk } from "../../check/disk/disk-image.ts";
import { isNative } from "../../guests/guest.ts";
import { type GuestChoice, guestOf } from "../../guests/registry.ts";
import { makeFolder } from "../../record/make-folder.ts";
import { HarnessError, messageOf } from "../../support/errors.ts";

/** Between the clusters' blocks of ports and the ephemeral range. */
const LOCK_PORTS = { first: 28_672, count: 4_096 } as const;

/**
 * The cluster that these disks belong to, or null if they are missing or blank. Only reads.
 *
 * @throws HarnessError BAD_DISK for a disk that is inaccessible, of an unknown format or foreign
 */
export function storedClusterId(disks: readonly string[]): string | null {
  const [id = null, other] = new Set(disks.flatMap((path) => imageOf(path)?.cluster ?? []));
  if (other === undefined) return id;
  throw new HarnessError("BAD_DISK", `${disks.join(" and ")} belong to different clusters`, {
    hint: "Nothing was changed. Put back the matching disk.",
  });
}

/** The disks and quorum stores in a data folder. */
export function storedFilesIn(folder: string): readonly string[] {
  return readdirSync(folder)
    .filter((name) => /^([ab]|storage)\.disk$|^q\d\.store$/.test(name))
    .map((name) => join(folder, name));
}

/** The number of VMs that a pair needs to start every disk in a data folder. At least 1. */
export function storedVmCount(folder: string): number {
  const numbers = readdirSync(folder).map((name) => /^[ab]\.vm(\d+)\.disk$/.exec(name)?.[1] ?? 1);
  return Math.max(1, ...numbers.map(Number));
}

/**
 * The volume of a native guest, an ordinary program such as PostgreSQL, keeps the size that it was
 * created with, which was 1 GiB in 0.3.0.
 */
export function storedVolume(folder: string, choice: GuestChoice): { volumeBlocks?: number } {
  if (!isNative(guestOf(choice))) return {};
  const disks = storedFilesIn(folder).filter((path) => path.endsWith(".disk"));
  const [volumeBlocks] = disks.flatMap((path) => imageOf(path)?.vms[0]?.volumes[0]?.blocks ?? []);
  return volumeBlocks === undefined ? {} : { volumeBlocks };
}

/**
 * A mirrored pair and a shared-storage pool use different files, and would start empty beside each
 * other's data.
 *
 * @param owners the processes that have a disk in the cluster to start
 * @throws HarnessError BAD_DISK
 */
export function refuseOtherLevel(
  owners: readonly string[],
  diskOf: (owner: string) => string,
): void {
  const other = ["a", "b", STORAGE].find(
    (name) => !owners.includes(name) && existsSync(diskOf(name)),
  );
  if (other === undefined) return;
  const level = other === STORAGE ? "1" : "2 or 3";
  throw new HarnessError("BAD_DISK", `${diskOf(other)} holds a VM at Level ${level}`, {
    hint: "Nothing was changed. Start at that level, or choose another data folder. Only a WebAssembly guest can then change to or from Level 1 with its data. In Compose, `down -v` deletes the disks.",
  });
}

/**
 * With a recovery site the VM has a second volume, and a disk's layout is fixed.
 *
 * @throws HarnessError BAD_DISK
 */
export function refuseOtherDr(disks: readonly string[], hasDr: boolean): void {
  const other = disks.find((path) =>
    imageOf(path)?.vms.some(({ volumes }) => volumes.length !== (hasDr ? 2 : 1)),
  );
  if (other === undefined) return;
  const how = hasDr ? "without" : "with";
  throw new HarnessError("BAD_DISK", `${other} was created ${how} a recovery site`, {
    hint: `Nothing was changed. Start ${how} --dr (in Compose, FAULTLINE_DR), or use new disks.`,
  });
}

/** @throws HarnessError BAD_DISK unless this user can use, or create, a disk or quorum store */
export function requireAccess(path: string): void {
  try {
    accessSync(dirname(path), constants.R_OK | constants.W_OK | constants.X_OK);
    if (existsSync(path)) accessSync(path, constants.R_OK | constants.W_OK);
  } catch (cause: unknown) {
    throw unusable(path, cause, `Let user ${process.getuid?.()} read and write it and its folder.`);
  }
}

function imageOf(path: string): Exclude<ReturnType<typeof readDisk>, { kind: "blank" }> | null {
  requireAccess(path);
  if (!existsSync(path)) return null;
  try {
    const file = openDiskFile(path);
    try {
      const image = readDisk(file);
      return image.kind === "blank" ? null : image;
    } finally {
      file.close();
    }
  } catch (cause: unknown) {
    throw unusable(
      path,
      cause,
      "If a newer Faultline wrote it, use that version. If it is damaged, move it away, but keep it: it may hold the only current copy.",
    );
  }
}

function unusable(path: string, cause: unknown, advice: string): HarnessError {
  const why = messageOf(cause);
  const hint = `Nothing was changed. ${advice}`;
  return new HarnessError("BAD_DISK", `cannot use ${path}: ${why}`, { hint, cause });
}

/**
 * Keeps a second cluster out of a data folder, until the returned function is called. The lock is
 * an abstract socket, which the kernel frees however this process ends. Only Linux has those, so
 * elsewhere it is a port that the folder's inode selects. A socket file would outlive a crash.
 *
 * @throws HarnessError CLUSTER_EXISTS, RUN_FOLDER
 */
export function lockDataFolder(folder: string): Promise<() => void> {
  makeFolder(folder);
  const { dev, ino } = statSync(folder);
  const port = LOCK_PORTS.first + (ino % LOCK_PORTS.count);
  const isLinux = process.platform === "linux";
  const address = isLinux
    ? { path: `\0faultline-data-${dev}-${ino}` }
    : { host: "127.0.0.1", port };
  const otherwise = isLinux ? "" : ` If none does, free port ${port}, which is the folder's lock.`;
  return new Promise((resolve, reject) => {
    const lock = createServer((socket) => socket.destroy()).unref();
    lock.once("error", (cause) => {
      const hint = `Stop that cluster, or name another folder with --data.${otherwise}`;
      reject(
        new HarnessError("CLUSTER_EXISTS", `a running cluster uses ${folder}`, { hint, cause }),
      );
    });
    lock.listen(address, () => resolve(() => lock.close()));
  });
}

/**
 * A host's layer folder receives what an isolated program writes outside the volume. It lasts as
 * long as the cluster, and node/block/isolation-script.ts mounts it at each boot.
 *
 *     fstab               the mounts that make up the program's root
 *     upper/<n>/<path>    the changes below the nth part of the machine's files
 *     upper/root          without root: the folders that hold the mount points
 *     work/<n>            the overlay's scratch space
 */
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readlinkSync,
  realpathSync,
  statfsSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { execa } from "execa";
import type { Isolation } from "../../../node/block/isolation-script.ts";
import { VIEW } from "../../../node/block/isolation-script.ts";
import { isWithin } from "../../support/paths.ts";
import { KERNEL_FOLDERS, type Part, partsOfMachine } from "./machine-files.ts";

export interface LayerPlan {
  readonly layerDir: string;
  readonly isRoot: boolean;
  readonly user: Isolation["user"];
  /** Folders in which the program can create files, whoever owns them on this machine. */
  readonly writable: readonly string[];
  /** Folders that appear empty. */
  readonly hidden: readonly string[];
}

const SKELETON = "upper/root";
const SHARED_FOLDERS = ["/tmp", "/var/tmp", "/run/lock"];
/** The `statfs` types of ext4, XFS, Btrfs, F2FS and tmpfs. */
const UPPER_TYPES = [0xef53, 0x58465342, 0x9123683e, 0xf2f52010, 0x01021994];

export function layerDirOf(privateDir: string, host: string): string {
  return join(privateDir, `${host}.layer`);
}

/** False for a network share or the root of a container, where no overlay can store changes. */
export function canHoldChanges(layerDir: string): boolean {
  return UPPER_TYPES.includes(statfsSync(layerDir).type);
}

export function createLayer(plan: LayerPlan): void {
  const { layerDir, isRoot, writable, hidden } = plan;
  const parts = partsOfMachine(isRoot);
  mkdirSync(layerDir, { recursive: true, mode: 0o700 });
  if (!isRoot) createSkeleton(join(layerDir, SKELETON), parts);
  for (const [index, { kind, path }] of parts.entries()) {
    if (kind !== "overlay") continue;
    mkdirSync(join(layerDir, `work/${index}`), { recursive: true });
    copyFolder(path, join(layerDir, `upper/${index}`, path), isRoot);
  }
  const shared = SHARED_FOLDERS.filter(existsSync).map((folder) => realpathSync(folder));
  for (const folder of [...shared, ...writable]) openPathTo(folder, parts, plan);
  const rows = [
    ...(isRoot ? [] : [row(SKELETON, "/", "none", ["bind"])]),
    ...parts.flatMap((part, index) => rowsOf(part, index, isRoot)),
    ...KERNEL_FOLDERS.map((folder) => row(folder, folder, "none", ["rbind"])),
    ...hidden.map((folder) => row("tmpfs", folder, "tmpfs", ["defaults"])),
  ];
  writeFileSync(join(layerDir, "fstab"), rows.join(""));
}

function createSkeleton(root: string, parts: readonly Part[]): void {
  for (const folder of KERNEL_FOLDERS) mkdirSync(join(root, folder), { recursive: true });
  for (const { kind, path } of parts) {
    if (kind === "link") symlinkSync(readlinkSync(path), join(root, path));
    else if (kind === "file") writeFileSync(join(root, path), "");
    else mkdirSync(join(root, path), { recursive: true });
  }
}

/** Creates an empty folder with the permissions of `source`, if that exists. */
function copyFolder(source: string, target: string, isRoot: boolean): void {
  const { mode = 0o755, uid = 0, gid = 0 } = statSync(source, { throwIfNoEntry: false }) ?? {};
  mkdirSync(target, { recursive: true });
  if (isRoot) chownSync(target, uid, gid);
  chmodSync(target, mode | 0o700);
}

/**
 * Copies a folder and its parents into the layer. Without root, the overlay cannot do that for a
 * folder of another user. Under root, the program's user must be able to enter them.
 */
function openPathTo(folder: string, parts: readonly Part[], plan: LayerPlan): void {
  for (let path = folder; path !== "/"; path = dirname(path)) {
    const index = parts.findLastIndex((part) => isWithin(path, part.path));
    const upper = parts[index]?.kind === "overlay" ? `upper/${index}` : SKELETON;
    const target = join(plan.layerDir, upper, path);
    copyFolder(path, target, plan.isRoot);
    if (!plan.isRoot || plan.user.uid === 0) continue;
    chmodSync(target, statSync(target).mode | 0o001);
    if (plan.writable.includes(path)) chownSync(target, plan.user.uid, plan.user.gid);
  }
}

function rowsOf({ kind, path, lockedOptions }: Part, index: number, isRoot: boolean): string[] {
  if (kind === "file") return [row(path, path, "none", ["bind", "ro", "nofail", ...lockedOptions])];
  if (kind !== "overlay") return [];
  const escaped = path.replace(/[\\,:]/g, "\\$&");
  const options = [
    `lowerdir=${escaped}`,
    `upperdir=upper/${index}${escaped}`,
    `workdir=work/${index}`,
    // Each unmount would otherwise flush the whole file system that holds the hosts' disks.
    "volatile",
    "index=off",
    "nofail",
    isRoot ? "redirect_dir=on" : "userxattr",
  ];
  return [row("overlay", path, "overlay", options)];
}

function row(source: string, path: string, type: string, options: readonly string[]): string {
  const octal = (letter: string): string =>
    `\\${letter.charCodeAt(0).toString(8).padStart(3, "0")}`;
  const fields = [source, VIEW + path, type, options.join(",")];
  return `${fields.map((field) => field.replace(/[ \t\n\\]/g, octal)).join(" ")}\n`;
}

/** The files with contents that the program wrote outside the volume, the latest first. */
export async function changedFiles(layerDir: string): Promise<readonly string[]> {
  const tests = ["-type", "f", "-size", "+0", "-printf", "%T@ %P\\0"];
  const { stdout } = await execa("find", [join(layerDir, "upper"), ...tests], { reject: false });
  return stdout
    .split("\0")
    .filter((entry) => entry !== "")
    .sort((left, right) => Number.parseFloat(right) - Number.parseFloat(left))
    .map((entry) => entry.slice(entry.indexOf("/")));
}

/** Makes the layer removable without root, although the program has made folders read-only. */
export async function unlockLayer(layerDir: string): Promise<void> {
  await execa("chmod", ["-R", "u+rwX", layerDir], { reject: false });
}

/** Divides this machine's files into the parts from which host-layer.ts builds a host's view. */
import { lstatSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isWithin } from "../../support/paths.ts";

export interface Part {
  readonly path: string;
  /** A `folder` has no contents of its own: each of its entries is another part. */
  readonly kind: "overlay" | "folder" | "file" | "link";
  /** Mount options that a user namespace may not drop. */
  readonly lockedOptions: readonly string[];
}

interface Mount {
  readonly type: string;
  readonly options: readonly string[];
}

/** The program shares these with its sandbox. */
export const KERNEL_FOLDERS: readonly string[] = ["/dev", "/proc", "/sys"];
/** An overlay would keep the file systems of containers busy. Their ids have 64 digits. */
const OF_CONTAINERS =
  /^\/(run|var\/lib)\/(docker|containerd|containers|kubelet|netns)(\/|$)|\/[\da-f]{64}(\/|$)/;
const TAKES_NO_OVERLAY =
  /^(autofs|nsfs|proc|sysfs|rpc_pipefs|vfat|exfat|fuse\.(gvfsd-fuse|portal))$/;
const LOCKED_OPTIONS = ["nosuid", "nodev", "noexec"];

/**
 * Parents precede their children. An overlay covers one file system, so root needs one for each
 * mount. Other users may not overlay a folder with a mount below it, and cover its entries instead.
 */
export function partsOfMachine(isRoot: boolean): readonly Part[] {
  const mounts = readMounts();
  const points = [...new Set(["/", ...mounts.keys()])].sort();
  const partsOf = (path: string): readonly Part[] => {
    const mount = mounts.get(points.findLast((point) => isWithin(path, point)) ?? "/");
    const isOfKernel = KERNEL_FOLDERS.some((folder) => isWithin(path, folder));
    if (isOfKernel || OF_CONTAINERS.test(path) || TAKES_NO_OVERLAY.test(mount?.type ?? ""))
      return [];
    const lockedOptions = LOCKED_OPTIONS.filter((option) => mount?.options.includes(option));
    const part = (kind: Part["kind"]): Part => ({ path, kind, lockedOptions });
    try {
      const stats = lstatSync(path);
      if (stats.isSymbolicLink()) return [part("link")];
      if (!stats.isDirectory()) return stats.isFile() ? [part("file")] : [];
      const hasMounts = points.some((point) => point !== path && isWithin(point, path));
      if (isRoot || !hasMounts) return [part("overlay")];
      return [part("folder"), ...readdirSync(path).flatMap((name) => partsOf(join(path, name)))];
    } catch {
      // It has gone, or this user cannot read it.
      return [];
    }
  };
  return (isRoot ? points : ["/"]).flatMap(partsOf);
}

/** By mount point. A later mount hides an earlier one. */
function readMounts(): ReadonlyMap<string, Mount> {
  const rows = readFileSync("/proc/self/mounts", "utf8").trim().split("\n");
  return new Map(
    rows.map((row) => {
      const [, point = "", type = "", options = ""] = row.split(" ");
      const path = point.replace(/\\(\d{3})/g, (_, octal: string) =>
        String.fromCodePoint(Number.parseInt(octal, 8)),
      );
      return [path, { type, options: options.split(",") }];
    }),
  );
}

/**
 * Checks that this machine can mount a block device that Faultline serves over NBD.
 * `requireMountTools` names the missing tool, device or permission before a run starts.
 */
import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { HAS_SYNC_RELAY } from "../../../node/block/sync-relay.ts";
import { HarnessError } from "../../support/errors.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** Only root can set up a loop device. */
export type Mounter = "loop" | "fuse2fs";

/** Each tool's Debian package. */
const TOOLS = {
  both: {
    nbdfuse: "libnbd-bin",
    "mkfs.ext4": "e2fsprogs",
    e2fsck: "e2fsprogs",
    unshare: "util-linux",
    nsenter: "util-linux",
    setpriv: "util-linux",
    mount: "mount",
  },
  loop: { losetup: "mount", findmnt: "util-linux" },
  fuse2fs: { fuse2fs: "fuse2fs", debugfs: "e2fsprogs", perl: "perl-base" },
} as const;

export function mounterHere(): Mounter {
  return process.getuid?.() === 0 ? "loop" : "fuse2fs";
}

/** Debian keeps the file system tools off an ordinary user's PATH. */
export function withSystemFolders(path: string | undefined): string {
  return [...(path ? [path] : []), "/usr/sbin", "/sbin"].join(delimiter);
}

/** @throws HarnessError SERVER_NOT_FOUND, which names what is missing and how to get it */
export function requireMountTools(env: Env, purpose = "a native guest"): void {
  const missing = (what: string, hint: string): HarnessError =>
    new HarnessError("SERVER_NOT_FOUND", `missing for ${purpose}: ${what}`, { hint });
  const requireDevice = (device: string, hint: string): void => {
    try {
      accessSync(device, constants.R_OK | constants.W_OK);
    } catch {
      throw missing(`access to ${device}`, `${hint} A container must be privileged.`);
    }
  };
  if (process.platform !== "linux") throw missing("Linux", "Use --guest sqlite, or a Linux VM.");
  const mounter = mounterHere();
  if (mounter === "fuse2fs" && !HAS_SYNC_RELAY) throw missing("x64 or arm64", "Run as root.");
  const path = withSystemFolders(env["PATH"]);
  const absent = Object.entries({ ...TOOLS.both, ...TOOLS[mounter] }).filter(
    ([tool]) => !path.split(delimiter).some((folder) => existsSync(join(folder, tool))),
  );
  if (absent.length > 0) {
    const packages = new Set(absent.map(([, name]) => name));
    const tools = absent.map(([tool]) => tool).join(", ");
    throw missing(tools, `Run apt install ${[...packages].join(" ")}.`);
  }
  requireDevice("/dev/fuse", "Run modprobe fuse, or run as root.");
  if (mounter === "loop") requireDevice("/dev/loop-control", "Run modprobe loop.");
  const user = mounter === "loop" ? [] : ["--map-user=0", "--map-group=0", "--keep-caps"];
  const args = [...user, "--mount", "--ipc", "--pid", "--mount-proc", "--fork", "mount"];
  const { status, stderr } = spawnSync("unshare", [...args, "-t", "tmpfs", "tmpfs", "/dev/shm"], {
    env: { PATH: path },
    encoding: "utf8",
    timeout: 10_000,
  });
  if (status === 0) return;
  throw missing(
    `mount and PID namespaces (${stderr.trim().split("\n")[0]})`,
    "Run as root, or allow unprivileged user namespaces: on Ubuntu 24.04, sysctl kernel.apparmor_restrict_unprivileged_userns=0. A container must be privileged.",
  );
}

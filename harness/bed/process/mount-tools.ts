/**
 * Checks that this machine can mount a block device that Faultline serves over NBD.
 * `requireMountTools` names the missing tool, device or permission before a run starts.
 */
import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, readFileSync } from "node:fs";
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
  memoryFile: { unshare: "util-linux", mount: "mount", perl: "perl-base" },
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
  requireTools(env, purpose, true);
}

/** As `requireMountTools`, for a file that is served over FUSE and holds no file system. */
export function requireMemoryFileTools(env: Env, purpose: string): void {
  requireTools(env, purpose, false);
}

function requireTools(env: Env, purpose: string, hasFileSystem: boolean): void {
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
  if (hasFileSystem && mounter === "fuse2fs" && !HAS_SYNC_RELAY)
    throw missing("x64 or arm64", "Run as root.");
  const sudo = mounter === "loop" ? "" : "sudo ";
  const path = withSystemFolders(env["PATH"]);
  const needed = hasFileSystem ? { ...TOOLS.both, ...TOOLS[mounter] } : TOOLS.memoryFile;
  const absent = Object.entries(needed).filter(
    ([tool]) => !path.split(delimiter).some((folder) => existsSync(join(folder, tool))),
  );
  if (absent.length > 0) {
    const packages = new Set(absent.map(([, name]) => name));
    const tools = absent.map(([tool]) => tool).join(", ");
    throw missing(tools, `Run ${sudo}apt install ${[...packages].join(" ")}.`);
  }
  const openFuse = existsSync("/dev/fuse") ? "chmod 666 /dev/fuse" : "modprobe fuse";
  requireDevice("/dev/fuse", `Run ${sudo}${openFuse}.`);
  if (hasFileSystem && mounter === "loop") requireDevice("/dev/loop-control", "Run modprobe loop.");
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
    mounter === "loop" ? "A container must be privileged." : userNamespaceHint(),
  );
}

/** The kernel settings that close user namespaces. */
const USER_NAMESPACE_SETTINGS = [
  { name: "kernel.apparmor_restrict_unprivileged_userns", closed: 1, open: 0 },
  { name: "kernel.unprivileged_userns_clone", closed: 0, open: 1 },
  { name: "user.max_user_namespaces", closed: 0, open: 10_000 },
] as const;

function userNamespaceHint(): string {
  const changes = USER_NAMESPACE_SETTINGS.filter(({ name, closed }) => {
    const file = join("/proc/sys", ...name.split("."));
    try {
      return Number(readFileSync(file, "utf8")) === closed;
    } catch {
      // Some kernels let only root read the setting.
      return existsSync(file);
    }
  }).map(({ name, open }) => `${name}=${open}`);
  if (changes.length === 0) return "Run as root. A container must be privileged.";
  return `Run sudo sysctl ${changes.join(" ")}.`;
}

/** A member's configuration for crun, in the format of the OCI runtime specification. */
import { PLAN } from "../manifest/layout.ts";
import type { Mount } from "../manifest/manifest.ts";
import type { HostedMember } from "./member.ts";
import { rootOf, sourceOf } from "./storage.ts";

const INIT = "/dev/init";
const SAFE = ["nosuid", "nodev", "noexec"];
/** Docker sets these in every container. */
const SYSCTLS = {
  "net.ipv4.ip_unprivileged_port_start": "0",
  "net.ipv4.ping_group_range": "0 2147483647",
};

export function processOf(
  member: HostedMember,
  command: readonly string[],
): Record<"args" | "env", readonly string[]> & Record<string, unknown> {
  const { identity, capabilities, invocation } = member;
  // JSON cannot hold the number for no limit. The host has none then, and the member inherits that.
  const limits = Object.entries(member.limits).filter(([, { hard }]) => hard !== -1);
  return {
    args: command,
    cwd: member.folder,
    env: [...invocation.environment].map((pair) => pair.join("=")),
    user: { uid: identity.uid, gid: identity.gid, additionalGids: identity.groups, umask: 0o022 },
    // Without one, the machine's own profile for a path such as /usr/sbin/mysqld would attach.
    apparmorProfile: member.profile,
    noNewPrivileges: member.hasNoNewPrivileges,
    capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
    rlimits: limits.map(([kind, limit]) => ({ type: `RLIMIT_${kind.toUpperCase()}`, ...limit })),
  };
}

/**
 * The process of a client's command, in three parts between zero bytes. command-server.ts joins them
 * with the program's arguments, and with further variables.
 */
export function commandTemplateOf(member: HostedMember): string {
  const { args, env, ...rest } = processOf(member, [INIT, "-s", "--"]);
  const opened = (value: object): string => JSON.stringify(value).slice(0, -1);
  return `${opened(rest)},"args":${opened(args)}\0],"env":${opened(env)}\0]}`;
}

export function configOf(member: HostedMember): object {
  const own = `${PLAN}/members/${member.name}`;
  const command = [...(member.hasInit ? [INIT, "--"] : []), ...member.invocation.command];
  return {
    ociVersion: "1.0.2",
    hostname: member.hostname,
    root: { path: rootOf(member), readonly: member.isReadOnly },
    process: processOf(member, command),
    mounts: [
      ofKernel("/proc", "proc", SAFE),
      ofKernel("/sys", "sysfs", [...SAFE, "ro"]),
      ofKernel("/dev", "tmpfs", ["nosuid", "mode=755"]),
      ofKernel("/dev/pts", "devpts", ["newinstance", "ptmxmode=0666", "mode=0620", "gid=5"]),
      ofKernel("/dev/mqueue", "mqueue", SAFE),
      ofKernel("/dev/shm", "tmpfs", [...SAFE, "mode=1777", `size=${member.sharedMemoryBytes}`]),
      bound(INIT, `${PLAN}/init`, true),
      ...["hostname", "hosts", "resolv.conf"].map((name) =>
        bound(`/etc/${name}`, `${own}/${name}`, member.isReadOnly),
      ),
      ...member.mounts.map((mount) => mountOf(mount, member)),
    ],
    linux: {
      namespaces: [
        ...["pid", "mount", "ipc", "uts"].map((type) => ({ type })),
        { type: "network", path: `${own}/network` },
      ],
      sysctl: { ...SYSCTLS, ...member.sysctls },
      readonlyPaths: ["/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger"],
      maskedPaths: ["/proc/acpi", "/proc/kcore", "/proc/keys", "/proc/scsi", "/sys/firmware"],
    },
  };
}

function mountOf(mount: Mount, member: HostedMember): object {
  if (mount.kind === "memory" && mount.shared === undefined)
    return ofKernel(mount.target, "tmpfs", [...SAFE, "mode=1777", ...mount.options]);
  return bound(mount.target, sourceOf(mount, member), mount.isReadOnly);
}

function ofKernel(destination: string, type: string, options: readonly string[]): object {
  return { destination, type, source: type, options };
}

function bound(destination: string, source: string, isReadOnly: boolean): object {
  return { destination, type: "bind", source, options: ["rbind", isReadOnly ? "ro" : "rw"] };
}

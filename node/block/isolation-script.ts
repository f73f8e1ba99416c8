/**
 * The steps of sandbox-script.ts that make a host a machine of its own to the program.
 *
 * The program's root is `VIEW`: this machine's files under overlays, which keep every change in the
 * host's layer folder. Its network has only a loopback device, and port-relay.ts lets clients in.
 */
import { randomInt } from "node:crypto";
import { line, quote } from "./shell.ts";

export interface Isolation {
  readonly workDir: string;
  /** Where the volume appears. A new volume starts with this folder's contents. */
  readonly dataDir: string;
  readonly home: string;
  /** Runs the program, and owns its data. */
  readonly user: { readonly uid: number; readonly gid: number };
  /** Receives what the program writes elsewhere. */
  readonly layerDir: string;
  /** The folder's file system cannot hold an overlay, so each boot uses a copy in memory. */
  readonly isLayerInMemory: boolean;
  /** The port in the program's own network, and the command that passes clients to it. */
  readonly port: number;
  readonly relay: readonly string[];
}

export const VIEW = "/dev/shm/.root";
const MEMORY_LAYER = "/dev/shm/.layer";
/** Below the kernel's smallest default for `pid_max`. */
const FIRST_PID_MAX = 30_000;

/**
 * Starts the relay, which takes over fd 5, the host's listening socket. Lookups with AI_ADDRCONFIG
 * need an IPv4 address other than 127.0.0.1.
 */
export function startNetwork({ relay, port }: Isolation): string {
  return `(ip link set lo up && ip address add 127.0.0.2/8 dev lo && ${line([...relay, String(port)])} ||
      echo "the port relay ended" >&4) 3<&- &
    exec 5<&-
    echo 0 2>&- >/proc/sys/net/ipv4/ip_unprivileged_port_start || :`;
}

/**
 * Mounts `VIEW` from the layer folder's `fstab`. A file system that has gone since, or that takes
 * no overlay, stays empty. The kernel leaves work folders that only root can remove.
 */
export function mountView({ layerDir, isLayerInMemory }: Isolation): string {
  return `cd ${quote(layerDir)}
    ${isLayerInMemory ? `cp -a . ${MEMORY_LAYER}; cd ${MEMORY_LAYER}` : "rm -rf work/*/work"}
    mkdir ${VIEW}
    mount --all --no-mtab --no-canonicalize --fstab fstab || [ -e ${VIEW}/proc/self ]
    chmod -R u+rwx work`;
}

/** @param owner of the copies. Null keeps the owners, for a program that changes its user. */
export function copyData({ dataDir }: Isolation, target: string, owner: number | null): string {
  const operands = line([`${VIEW}${dataDir}/.`, target]);
  if (owner === null) return `cp -a ${operands}`;
  return `cp -RP --preserve=timestamps,links,mode ${operands}
    chown -hR ${owner}:${owner} ${target}`;
}

/**
 * Puts the volume's folder in place of the data folder. Process ids then continue at random, or a
 * pid file from the last boot would always name a live process of this one.
 */
export function attachData({ dataDir }: Isolation, source: string): string {
  return `mount --no-mtab --bind ${source} ${quote(VIEW + dataDir)}
    echo ${randomInt(FIRST_PID_MAX)} 2>&- >/proc/sys/kernel/ns_last_pid || :`;
}

/** The words before a command that runs in `VIEW`. */
export function enterView(
  { workDir }: Isolation,
  unshareOptions: readonly string[] = [],
): readonly string[] {
  return [
    "unshare",
    ...unshareOptions,
    `--root=${VIEW}`,
    `--wd=${workDir}`,
    "env",
    `PWD=${workDir}`,
  ];
}

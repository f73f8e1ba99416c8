/**
 * Reads and kills the processes of a container through /proc. The engine must run on this kernel
 * and in this PID namespace, which volumes.ts has shown before it calls these.
 */
import { readdirSync } from "node:fs";
import { readOrEmpty } from "../../../support/read-or-empty.ts";

/** Docker's full id. A shorter text could match the cgroup of another process. */
const CONTAINER_ID = /^[0-9a-f]{64}$/;

function processesOf(id: string): readonly number[] {
  if (!CONTAINER_ID.test(id)) return [];
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && readOrEmpty(`/proc/${name}/cgroup`).includes(id))
    .map(Number);
}

/** The devices of the container's mounts, such as `7:3`. Null if it has no process. */
export function mountedDevicesOf(id: string): ReadonlySet<string> | null {
  const lines = processesOf(id).flatMap((pid) => readOrEmpty(`/proc/${pid}/mountinfo`).split("\n"));
  const devices = lines.flatMap((line) => line.split(" ")[2] ?? []);
  return devices.length === 0 ? null : new Set(devices);
}

/** A `dev` of `stat`, as mountinfo writes it. */
export function deviceNumberOf(device: bigint): string {
  const major = (device >> 8n) & 0xfffn;
  const minor = (device & 0xffn) | ((device >> 12n) & 0xffff_ff00n);
  return `${major}:${minor}`;
}

/**
 * Sends SIGKILL to every process of the container, without waiting for their end. Docker signals
 * only the first, and the others outlive it for as long as it is blocked in a flush.
 */
export function killProcessesOf(id: string): void {
  const killed = new Set<number>();
  const others = (): readonly number[] => processesOf(id).filter((pid) => !killed.has(pid));
  for (let left = others(); left.length > 0; left = others()) {
    for (const pid of left) {
      killed.add(pid);
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // It has ended.
      }
    }
  }
}

/** Finds the cores and memory that this process may use, within its cgroup limits. */

import { availableParallelism, totalmem } from "node:os";
import { join } from "node:path";
import { readOrEmpty } from "./read-or-empty.ts";

const MIB = 1_048_576;
/** Memory to allow for each simulator thread. */
const JOB_MIB = 384;

export interface Resources {
  /** May be fractional, as with `docker run --cpus 1.5`. */
  readonly cores: number;
  readonly memoryMiB: number;
}

export function availableResources(): Resources {
  const limits = cgroupLimits("/");
  return {
    cores: Math.min(availableParallelism(), limits.cores),
    memoryMiB: Math.round(Math.min(totalmem() / MIB, limits.memoryMiB)),
  };
}

/** One job per core, as far as memory allows. */
export function defaultJobs({ cores, memoryMiB }: Resources = availableResources()): number {
  return Math.max(1, Math.floor(Math.min(cores, memoryMiB / JOB_MIB)));
}

/** The tightest cgroup v1 or v2 limits on this process; Infinity where there is none. */
export function cgroupLimits(root: string): Resources {
  const unified = groupFolders(root, "");
  const quotas = [
    ...unified.map((folder) => read(folder, "cpu.max").split(" ")),
    ...groupFolders(root, "cpu").map((folder) => [
      read(folder, "cpu.cfs_quota_us"),
      read(folder, "cpu.cfs_period_us"),
    ]),
  ];
  const bytes = [
    ...unified.map((folder) => read(folder, "memory.max")),
    ...groupFolders(root, "memory").map((folder) => read(folder, "memory.limit_in_bytes")),
  ];
  return {
    cores: tightest(quotas.map(([quota, period]) => Number(quota) / Number(period))),
    memoryMiB: tightest(bytes.map(Number)) / MIB,
  };
}

/** The process's group and its ancestors. In cgroup v2 the controller name is empty. */
function groupFolders(root: string, controller: string): readonly string[] {
  const [, , ...path] =
    read(root, "proc/self/cgroup")
      .split("\n")
      .map((line) => line.split(":"))
      .find(([, controllers]) => controllers?.split(",").includes(controller) === true) ?? [];
  const names = path.join(":").split("/");
  return names.map((_, last) =>
    join(root, "sys/fs/cgroup", controller, ...names.slice(0, last + 1)),
  );
}

/** "No limit" is written as `max` or -1. */
function tightest(limits: readonly number[]): number {
  return Math.min(...limits.filter((limit) => limit > 0));
}

/** Empty if this is not Linux, or the controller is not mounted. */
function read(folder: string, name: string): string {
  return readOrEmpty(join(folder, name)).trim();
}

/** Gives each of several real clusters cores of its own, so that they do not slow each other. */
import { execFileSync, spawnSync } from "node:child_process";
import { readlinkSync } from "node:fs";
import { basename } from "node:path";
import { readOrEmpty } from "./read-or-empty.ts";
import { availableResources, type Resources } from "./resources.ts";

/** Cores for each cluster. With the minimum, the default load still leaves time to spare. */
export const CLUSTER_CORES = { usual: 4, min: 2 } as const;
const CLUSTER_MIB = 1_024;

export interface Machine extends Resources {
  /** The CPUs that can be pinned, with the threads of one core next to each other. */
  readonly cpus: readonly number[];
}

/**
 * Disjoint sets of CPUs, one for each cluster that may run at once. Empty if only one fits: it
 * needs no pinning.
 *
 * @param jobs an upper limit. Default: as many as get the usual number of cores.
 */
export function coreSets(jobs?: number, machine = thisMachine()): readonly (readonly number[])[] {
  const { cpus, cores, memoryMiB } = machine;
  const each = jobs === undefined ? CLUSTER_CORES.usual : CLUSTER_CORES.min;
  const fitting = Math.min(Math.min(cores, cpus.length) / each, memoryMiB / CLUSTER_MIB);
  const count = Math.floor(Math.min(jobs ?? fitting, fitting));
  if (count < 2) return [];
  // An even size keeps the two threads of a core in one set.
  const size = 2 * Math.floor(cpus.length / count / 2);
  return Array.from({ length: count }, (_, set) => cpus.slice(set * size, (set + 1) * size));
}

/** Pins the calling thread. Every process that it starts inherits the CPUs. */
export function pinThread(cpus: readonly number[]): void {
  const thread = basename(readlinkSync("/proc/thread-self"));
  execFileSync("taskset", ["-p", "-c", cpus.join(","), thread], { stdio: "pipe" });
}

/** Expands the kernel's notation, such as `0-3,8`. */
export function cpusIn(list: string): readonly number[] {
  return [...list.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, index) => Number(first) + index),
  );
}

/** Without Linux and `taskset`, no CPU can be pinned. */
export function thisMachine(): Machine {
  const canPin = spawnSync("taskset", ["-V"], { stdio: "ignore" }).status === 0;
  const allowed = /^Cpus_allowed_list:(.*)$/m.exec(canPin ? readOrEmpty("/proc/self/status") : "");
  const coreOf = (cpu: number): number =>
    cpusIn(readOrEmpty(`/sys/devices/system/cpu/cpu${cpu}/topology/thread_siblings_list`))[0] ??
    cpu;
  const cpus = cpusIn(allowed?.[1] ?? "")
    .map((cpu) => ({ cpu, core: coreOf(cpu) }))
    .sort((left, right) => left.core - right.core)
    .map(({ cpu }) => cpu);
  return { ...availableResources(), cpus };
}

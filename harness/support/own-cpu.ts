/**
 * Reads the CPU time of this process and its descendants from /proc. `machine.ts` uses it to tell
 * the test's own work from other work on the machine.
 */

import { readdirSync } from "node:fs";
import { readOrEmpty } from "./read-or-empty.ts";

/** Positions in /proc/<pid>/stat after the command's name. The times include ended children. */
const FIELDS = { parent: 1, firstTime: 11, afterTimes: 15 } as const;

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly ticks: number;
}

/** In the clock ticks of /proc. Linux only. */
export function ownCpuTicks(): number {
  const all = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .flatMap(readProcess);
  const withDescendants = ({ pid, ticks }: Process): number =>
    all.reduce((sum, other) => sum + (other.parent === pid ? withDescendants(other) : 0), ticks);
  const self = all.find(({ pid }) => pid === process.pid);
  return self === undefined ? 0 : withDescendants(self);
}

function readProcess(pid: string): readonly Process[] {
  const text = readOrEmpty(`/proc/${pid}/stat`);
  // The process has exited since /proc was listed.
  if (text === "") return [];
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const times = fields.slice(FIELDS.firstTime, FIELDS.afterTimes);
  const ticks = times.reduce((sum, time) => sum + Number(time), 0);
  return [{ pid: Number(pid), parent: Number(fields[FIELDS.parent]), ticks }];
}

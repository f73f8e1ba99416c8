/**
 * Helps to investigate a sweep point (one distance at one protection level) that failed a safety
 * check. It builds the command that repeats the point, and saves the simulated disks.
 */
import { closeSync, ftruncateSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { makeFolder } from "../../../../harness/record/make-folder.ts";
import type { ClusterSpec, DiskSource } from "../../../../harness/rig/rig.ts";
import { FAULTLINE, quoted } from "../../../../harness/support/command-line.ts";
import { systemWords } from "../../../../harness/support/system-flags.ts";
import { systemOf } from "../../../../harness/systems/registry.ts";
import { AXES, flagOf, type SweepFlags } from "../question/flags.ts";

/** A point is replayed with `limits`, because a stored fault plan cannot express its steps. */
export const POINT_REPLAY = `${FAULTLINE} limits `;

/** The flags that select points or outputs. All others are repeated as typed. */
const NOT_REPEATED = new Set([
  ...AXES,
  "ping",
  "points",
  "timeLimit",
  "level",
  "withDr",
  "out",
  "json",
  "verbose",
]);
const CHUNK = 64 * 1024;
const ZEROS = Buffer.alloc(CHUNK);

/** The command that measures only this distance and level again. */
export function pointReplay(typed: SweepFlags, spec: ClusterSpec): string {
  const words = typed.ssh === undefined ? ["--rtt", `${spec.dr ?? 2 * spec.linkDelayMs}ms`] : [];
  if (systemOf(spec).vms !== undefined) words.push("--level", String(spec.level));
  if (spec.dr !== undefined) words.push("--with-dr");
  return POINT_REPLAY + [...words, ...questionWords(typed)].map(quoted).join(" ");
}

/** The flags as typed, without those that select points or outputs. */
export function questionWords(typed: SweepFlags): readonly string[] {
  const { option = {}, workloadOption = {}, system, ...rest } = typed;
  const words = system === undefined ? [] : [...systemWords(system)];
  for (const entry of Object.entries(option)) words.push("--option", entry.join("="));
  for (const entry of Object.entries(workloadOption))
    words.push("--workload-option", entry.join("="));
  for (const [name, values] of Object.entries(rest)) {
    if (NOT_REPEATED.has(name)) continue;
    for (const value of [values ?? []].flat()) words.push(flagOf(name), String(value));
  }
  return words;
}

/** Stores simulated disks as sparse files, under the names that real hosts use. */
export function writeDisks(disks: readonly DiskSource[], folder: string): void {
  makeFolder(folder);
  for (const disk of disks) {
    const file = openSync(join(folder, `${disk.host}.disk`), "w");
    try {
      for (let at = 0; at < disk.size; at += CHUNK) {
        const bytes = disk.read(at, CHUNK);
        if (!ZEROS.equals(bytes)) writeSync(file, bytes, 0, CHUNK, at);
      }
      ftruncateSync(file, disk.size);
    } finally {
      closeSync(file);
      disk.close();
    }
  }
}

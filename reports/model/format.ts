/** Numbers as reports print them, independent of the machine's locale. */
import type { Revision } from "../../harness/record/project.ts";

const WHOLE = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const TENTHS = new Intl.NumberFormat("en-US", {
  minimumFractionDigits: 1,
  maximumFractionDigits: 1,
});

export function whole(value: number): string {
  return WHOLE.format(value);
}

/** `1 block`, `1,024 blocks`. */
export function counted(count: number, noun: string): string {
  return `${whole(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** A point in the run, in the unit of the charts. */
export function instant(atMs: number): string {
  return `${(atMs / 1_000).toFixed(2)} s`;
}

/** Converts a time on the run's clock to the unit of the charts. */
export function seconds(micros: number): number {
  return micros / 1e6;
}

export function clipped(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`;
}

/** Turns a field name into words, without its unit: `leaderChanges` gives "leader changes". */
export function labelOfKey(key: string): string {
  const words = key.replace(/(?<=.)Ms$/, "").replaceAll(/(?<=[a-z])[A-Z]/g, " $&");
  return words.toLowerCase().replace(/\bvm\b/, "VM");
}

/** The number of a time in milliseconds, for a column whose heading has the unit. */
export function msFigure(ms: number): string {
  return ms < 10 ? TENTHS.format(ms) : whole(ms);
}

/** A time as the terminal, the console and the reports show it; "-" if it was not measured. */
export function formatMs(ms: number | null): string {
  if (ms === null) return "-";
  return Number.isFinite(ms) ? `${msFigure(ms)} ms` : "no end";
}

export function formatRedundancy(ms: number | null): string {
  if (ms === 0) return "not lost";
  return ms === Infinity ? "not restored" : formatMs(ms);
}

export function formatBlocks(blocks: number | null): string {
  return blocks === null ? "-" : counted(blocks, "block");
}

/** Such as `c1cf300 on main`. */
export function revisionText(project: Revision | undefined): string {
  const { commit = null, branch = null } = project ?? {};
  const short = commit?.replace(/^([0-9a-f]{7})[0-9a-f]+/, "$1") ?? "no commit recorded";
  return branch === null ? short : `${short} on ${branch}`;
}

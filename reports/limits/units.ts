/** Times, sizes and rates as a planner reads them, to at most three digits. */

const short = (value: number): number => Number(value.toPrecision(3));
const tenths = (value: number): number => Number(value.toFixed(value < 99.95 ? 1 : 0));

const HOUR_MS = 3_600_000;

export function describeTime(ms: number): string {
  if (!Number.isFinite(ms)) return "for ever";
  if (ms < 1) return `${Number(ms.toPrecision(2))} ms`;
  if (ms < 10_000) return ms < 1_000 ? `${tenths(ms)} ms` : `${tenths(ms / 1_000)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 2 * HOUR_MS) return `${Math.round(ms / 60_000)} min`;
  return ms < 240 * HOUR_MS ? `${tenths(ms / HOUR_MS)} h` : `${tenths(ms / HOUR_MS / 24)} days`;
}

export function describeBytes(bytes: number): string {
  const units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${short(bytes / 1_000 ** power)} ${units[power]}`;
}

export function describeBitRate(bytesPerSecond: number): string {
  const megabits = (8 * bytesPerSecond) / 1e6;
  return megabits < 1_000 ? `${short(megabits)} Mbit/s` : `${short(megabits / 1_000)} Gbit/s`;
}

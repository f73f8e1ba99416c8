/** Times, sizes and rates as a planner reads them, to at most three digits. */

const short = (value: number): number => Number(value.toPrecision(3));
export const tenths = (value: number): number => Number(value.toFixed(value < 99.95 ? 1 : 0));

const HOUR_MS = 3_600_000;

export function describeTime(ms: number): string {
  if (!Number.isFinite(ms)) return "for ever";
  if (ms < 1) return `${Number(ms.toPrecision(2))} ms`;
  if (ms < 10_000) return ms < 1_000 ? `${tenths(ms)} ms` : `${tenths(ms / 1_000)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 2 * HOUR_MS) return `${Math.round(ms / 60_000)} min`;
  return ms < 240 * HOUR_MS ? `${tenths(ms / HOUR_MS)} h` : `${tenths(ms / HOUR_MS / 24)} days`;
}

/** Rounds down, for a figure that must still hold when it is typed back in. */
export function floored(value: number, decimals: number): number {
  return Math.floor(Number((value * 10 ** decimals).toFixed(6))) / 10 ** decimals;
}

/** A latency, which for a batch can be hours. `describeTime` would round those too much. */
export function describeLatency(ms: number, round = tenths): string {
  if (ms < 10_000) return `${round(ms)} ms`;
  if (ms < 600_000) return `${round(ms / 1_000)} s`;
  return ms < 10 * HOUR_MS ? `${round(ms / 60_000)} min` : `${round(ms / HOUR_MS)} h`;
}

/** A time that must not be exceeded. */
export function describeBudget(ms: number): string {
  return describeLatency(ms, (value) => floored(value, value < 1 ? 3 : Number(value < 100)));
}

export function describeBytes(bytes: number): string {
  const units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${short(bytes / 1_000 ** power)} ${units[power]}`;
}

/** Rounded down, for a size that must not be exceeded. */
export function describeBytesAtMost(bytes: number): string {
  return describeBytes(floored(bytes, 2 - Math.floor(Math.log10(Math.max(100, bytes)))));
}

export function describeBitRate(bytesPerSecond: number): string {
  const megabits = (8 * bytesPerSecond) / 1e6;
  return megabits < 1_000 ? `${short(megabits)} Mbit/s` : `${short(megabits / 1_000)} Gbit/s`;
}

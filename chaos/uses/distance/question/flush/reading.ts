/** The parsed form of a `--flush` file. */

/** Percentiles with their times in milliseconds, in rising order. */
export type Percentiles = readonly { readonly percent: number; readonly ms: number }[];

export interface Reading {
  readonly percentiles: Percentiles;
  readonly maxMs: number;
  /** The file gives only a mean, which stands for every flush. */
  readonly isMean: boolean;
  /** Each is printed after the file's name. */
  readonly cautions: readonly string[];
}

/** Throws a usage error. `why` is printed after the file's name. */
export type Refuse = (why: string) => never;

/** No device replies this soon. The flush was only submitted, or the file is in memory. */
export const REAL_FLUSH_MIN_MS = 0.005;

export const inMs = (ms: number): string => `${Number(ms.toPrecision(3))} ms`;

/**
 * The parsed form of a `--ping` file, and the helpers that the parsers of ping, fping and mtr
 * share.
 */

/** What a file says about a link. Times are in milliseconds. */
export interface PingRun extends Replies {
  /** Every ping in its order, null if it was lost. Null if the file does not list them all. */
  readonly pings: readonly (number | null)[] | null;
  /** The time between two pings. One second unless the file shows another. */
  readonly intervalMs: number;
  /** How much longer the tool may have waited after a lost ping. */
  readonly lossWaitMs: number;
  /** The time of day of the first ping, if the file has timestamps. */
  readonly startedAtMs?: number;
  /** What was left out or assumed. Each is printed after the file's name. */
  readonly cautions: readonly string[];
}

export interface Replies {
  readonly sent: number;
  readonly received: number;
  /** The round trips of the replies that the file lists. */
  readonly times: readonly number[];
  readonly summary: Summary | null;
  /** Lost pings that a rounded percentage may hide. */
  readonly hiddenLosses?: number;
  readonly pings?: readonly (number | null)[] | null;
  readonly lossWaitMs?: number;
  /** The tool itself counted the pings that it sent. */
  readonly isTotalled: boolean;
  /** The length of the run, if the summary gives it. */
  readonly totalMs?: number;
  /** The host in mtr's last row. */
  readonly lastHop?: string | undefined;
  /** The lines that are not known as the tool's output. */
  readonly unread: readonly string[];
}

export interface Summary {
  readonly min: number;
  readonly mean: number;
  readonly max: number;
  readonly deviation?: number | undefined;
}

/** Throws a usage error. `why` is printed after the file's name. */
export type Refuse = (why: string) => never;

export const NUMBER = String.raw`(\d+(?:[.,]\d+)?)`;
export const numberOf = (text = ""): number => Number.parseFloat(text.replace(",", "."));

/**
 * A file within the size limit cannot list more replies, so most further pings would be lost ones.
 */
const ORDERED_MAX = 2_000_000;

/**
 * Orders the replies by sequence number, with null for each lost ping. That includes pings lost
 * before the first reply and after the last.
 */
export function inOrder(
  replies: readonly { readonly number: number; readonly ms: number }[],
  sent: number,
  refuse: Refuse,
): (number | null)[] | null {
  if (sent > ORDERED_MAX) return null;
  const first = replies.reduce((least, { number }) => Math.min(least, number), Infinity);
  const last = replies.reduce((most, { number }) => Math.max(most, number), 0);
  // Numbers start at 0 or 1, unless the file begins in the middle of a run.
  const origin = Math.max(Math.min(first, last - sent + 1), Math.min(first, 1));
  if (last - origin >= sent)
    refuse(`has sequence numbers from ${first} to ${last} for ${sent} pings: keep one whole run`);
  const pings = Array<number | null>(sent).fill(null);
  for (const { number, ms } of replies.filter((reply) => reply.ms >= 0)) {
    if (pings[number - origin] !== null)
      refuse(`has two replies to ping ${number}: keep one whole run`);
    pings[number - origin] = ms;
  }
  return pings;
}

/** Reads something again and again, until it has been still for a while. */
import { LAG_MS, type Reader } from "./reader.ts";

/** What has not moved for this long is at rest. The read-back learns of slower work. */
const QUIET_MS = 2_500;
export const POLL_MS = 500;

/** A shorter `drainMs` says that no work takes longer. */
export function quietMsOf({ lagMs }: Reader): number {
  return Math.min(QUIET_MS, lagMs);
}

export interface Watch<State> {
  read(): Promise<State>;
  /** The keys of what differs. Undefined if either reading has failed. */
  movedBetween(before: State, after: State): readonly string[] | undefined;
  /** Ends the wait at once. */
  readonly isDone?: ((state: State) => boolean) | undefined;
  /** The keys of what never rests. It gains those that still move at the time limit. */
  readonly restless: Set<string>;
}

export interface Rest<State> {
  readonly last: State;
  /** How long after the start each key has moved last. The restless ones are left out. */
  readonly lagsMs: ReadonlyMap<string, number>;
}

/** It waits for at most 10 s, or a longer `drainMs`, beyond the quiet time. */
export async function awaitRest<State>(
  reader: Reader,
  quietMs: number,
  watch: Watch<State>,
): Promise<Rest<State>> {
  const beganAtMs = reader.now();
  const limitMs = quietMs + Math.max(reader.lagMs, LAG_MS);
  const lagsMs = new Map<string, number>();
  let atMs = 0;
  let quietAtMs = quietMs;
  let last = await watch.read();
  const hasFailed = (): boolean => watch.movedBetween(last, last) === undefined;
  const isOver = (): boolean =>
    !hasFailed() && (atMs >= quietAtMs || watch.isDone?.(last) === true);
  while (!isOver() && atMs < limitMs && !reader.isClosed()) {
    const nowMs = reader.now() - beganAtMs;
    // The application gets at least half of the time.
    const pauseMs = Math.max(POLL_MS, nowMs - atMs);
    await reader.pause(
      Math.ceil(hasFailed() ? pauseMs : Math.max(0, Math.min(pauseMs, quietAtMs - nowMs))),
    );
    atMs = reader.now() - beganAtMs;
    const next = await watch.read();
    for (const key of watch.movedBetween(last, next) ?? []) {
      if (watch.restless.has(key)) continue;
      lagsMs.set(key, atMs);
      quietAtMs = atMs + quietMs;
    }
    last = next;
  }
  for (const [key, lagMs] of isOver() ? [] : lagsMs) {
    if (lagMs + quietMs <= atMs) continue;
    watch.restless.add(key);
    lagsMs.delete(key);
  }
  return { last, lagsMs };
}

/**
 * Finds the stores of a compose guest that acknowledged lost writes without a flush. A store that
 * flushes before its reply sends a block of its volume to the mirror during each write.
 */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";

export interface UnflushedStore {
  readonly volume: string;
  readonly members: readonly string[];
  /** How many of the given writes were acknowledged without a flush. */
  readonly count: number;
  /** The store's own setting. */
  readonly advice: string;
}

export const SQLITE_ADVICE = "SQLite needs PRAGMA synchronous=FULL";

/** For each write whose time the record covers, the blocks that reached the mirror around it. */
export function blocksDuring(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): readonly (readonly number[])[] {
  const periods = eventsNamed(events, "guest-io");
  // A host that crashes does not report its last period.
  return writes.flatMap(({ operation: { invokedAt }, ackedAt }) => {
    const during = periods.filter(({ at, spanUs = 0 }) => at - spanUs < ackedAt && invokedAt < at);
    const isListed = during.every(({ bytes, blocks }) => bytes === 0 || blocks !== undefined);
    const isWhole = during.some(({ at }) => at >= ackedAt);
    return isListed && isWhole ? [during.flatMap(({ blocks = [] }) => blocks)] : [];
  });
}

/**
 * Other volumes are left out: a write may not use them, and the blocks of a file that was replaced
 * have no owner when the run ends.
 */
export function unflushedStores(
  events: readonly RunEvent[],
  lost: readonly AcknowledgedWrite[],
): readonly UnflushedStore[] {
  const observed = blocksDuring(events, lost);
  const withSqlite = eventsNamed(events, "files-damaged").filter((it) => it.hasSqliteLog === true);
  return eventsNamed(events, "guest-volume").flatMap((event) => {
    const { name: volume = "", members = [], advice = "", isOfServer } = event;
    const isOfSqlite = withSqlite.some((it) => it.volume === volume && it.isLayer !== true);
    if (event.isLayer === true || !(isOfServer || isOfSqlite)) return [];
    const own = new Set(event.blocks);
    // SQLite may truncate its log, so any block could have been one of it.
    const isOwn = (block: number): boolean => isOfSqlite || own.has(block);
    const count = observed.filter((written) => !written.some(isOwn)).length;
    if (count === 0) return [];
    return { volume, members, count, advice: isOfSqlite ? SQLITE_ADVICE : advice };
  });
}

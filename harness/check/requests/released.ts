/**
 * The readings of a history without raw answers: that of a key-value workload, or of a request file
 * before 0.12.0. Its client has recorded only a count for each read.
 */
import { DESTROYED } from "../../record/read-back-codes.ts";
import type { ReadDescription } from "../../record/request-details.ts";
import type { Reading } from "./readings.ts";

/** What the read-back says of one write. */
export interface Sighting {
  readonly isRetried: boolean;
  readonly isAcknowledged: boolean;
  /** By the name of the read. Null: no answer. */
  readonly shown: Readonly<Record<string, number | null>>;
  readonly partlyShown?: readonly string[] | undefined;
  readonly error?: string | undefined;
}

/** @param all every write of the history */
export function readingsBy(
  all: readonly Sighting[],
  describe: (name: string) => ReadDescription,
): (sighting: Sighting) => readonly Reading[] {
  // A reply may repeat an id. The writes that were sent once show how often.
  const usual = new Map<string, { readonly least: number; readonly most: number }>();
  for (const { shown } of all.filter((it) => it.isAcknowledged && !it.isRetried)) {
    for (const [name, count] of Object.entries(shown)) {
      if (!count) continue;
      const { least, most } = usual.get(name) ?? { least: count, most: count };
      usual.set(name, { least: Math.min(least, count), most: Math.max(most, count) });
    }
  }
  return ({ shown, partlyShown = [], isRetried, error }) =>
    Object.entries(shown).map(([name, count]): Reading => {
      const read = describe(name);
      if (count === null) return { read, showing: "error", error: error?.replace(DESTROYED, "") };
      if (count === 0) return { read, showing: partlyShown.includes(name) ? "part" : "absent" };
      const range = isRetried && read.by !== "reply" ? usual.get(name) : undefined;
      const once = read.by === "listing" ? 1 : range?.most;
      const copies = once && Math.ceil(count / once);
      const isDoubted = read.by !== "listing" && range !== undefined && count >= 2 * range.least;
      const doubt = `"${name}" has its id twice as often as others, and also that of a write that was sent once`;
      return {
        read,
        showing: (copies ?? 1) > 1 ? "more" : "whole",
        copies,
        ...(isDoubted && { doubt }),
      };
    });
}

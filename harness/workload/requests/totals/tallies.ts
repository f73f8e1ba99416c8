/** Turns readings of a request file's totals into their record. */
import type { RecordedTotals, Tally } from "../../../record/totals.ts";
import { keyOf, movesBetween, nameOfKey, type Snapshot } from "./counter.ts";

/** The record so far, and the reading with which it ends. */
export interface Tallies {
  readonly recorded: RecordedTotals;
  readonly last: Snapshot;
}

/** @param earlier its `last` is undefined if the record comes from an earlier run */
export function withTally(
  earlier: Pick<Tallies, "recorded"> & Partial<Tallies>,
  after: Tally["after"],
  snapshot: Snapshot,
): Tallies {
  const { recorded } = earlier;
  const before = after === "start" ? snapshot : (earlier.last ?? snapshot);
  const moves = movesBetween(before, snapshot);
  const writes = [...snapshot.writes.values()]
    .filter((write) => before.writes.get(write.id) !== write)
    .map(({ id, progress }) => [`${id}`, progress.acknowledged, progress.sent] as const);
  const requests = [...snapshot.requests].flatMap(([kind, [succeeded, sent]]) => {
    const [hadSucceeded, wereSent] = before.requests.get(kind) ?? [0, 0];
    return sent === wereSent ? [] : [[kind, succeeded - hadSucceeded, sent - wereSent] as const];
  });
  const known = new Set(recorded.totals.map(keyOf));
  const added = [...moves.keys()]
    .filter((key) => !known.has(key))
    .map((key) => ({ ...nameOfKey(key), moves: recorded.tallies.map(() => 0) }));
  const totals = [...recorded.totals, ...added].map((total) => ({
    ...total,
    moves: [...total.moves, moves.get(keyOf(total)) ?? 0],
  }));
  const tallies = [...recorded.tallies, { after, writes, requests }];
  return { recorded: { ...recorded, tallies, totals }, last: snapshot };
}

/** Adds the tables that have moved, and the errors of the last reading. */
export function completed({ recorded, last }: Tallies, start: Snapshot): RecordedTotals {
  const stores = start.counts.flatMap(({ read, numbers, tables }, index) => {
    const all = new Map([...tables, ...(last.counts[index]?.tables ?? [])]);
    const moved = new Set(recorded.totals.flatMap((it) => (it.read === read.name ? it.name : [])));
    const described = [...moved].sort().map((name) => ({
      name,
      rows: numbers.get(keyOf({ read: read.name, name, measure: "rows" })) ?? 0,
      columns: all.get(name) ?? [],
    }));
    if (read.command?.kind !== "count") return [];
    const name = `${read.command.service} ${read.command.path ?? ""}`.trim();
    const whole = { name, tables: [...all.keys()] };
    return { read: read.name, tableCount: all.size, tables: described, whole };
  });
  const errors = last.counts.flatMap(({ read, exchange, error }) => {
    const hasReply = read.totals !== "rows" && exchange.reply !== null && !exchange.isLoggedOut;
    return error === undefined ? [] : { read: read.name, error, hasReply };
  });
  return { ...recorded, stores, errors };
}

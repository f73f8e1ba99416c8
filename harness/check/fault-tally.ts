/**
 * Counts the faults of random plans by kind, for the summary of a run. A fault counts only if its
 * `proof` event shows that it took effect (`hasBitten`).
 */
import { eventsNamed } from "../record/events.ts";
import type { RunEvent } from "../record/types.ts";

/** By fault: how often it took effect, or why it never did. */
export type FaultTally = Readonly<Record<string, number | string>>;

export function tallyFaults(events: readonly RunEvent[]): FaultTally {
  return sumOfTallies([
    ...eventsNamed(events, "passed-over")
      .map(({ name, why }) => ({ [String(name)]: String(why) }))
      .reverse(),
    ...eventsNamed(events, "proof").map(({ fault, hasBitten }) => ({
      [String(fault)]: hasBitten === true ? 1 : "injected, but without a proven effect",
    })),
  ]);
}

/** A count replaces any reason, and a later reason an earlier one. */
export function sumOfTallies(tallies: readonly FaultTally[]): FaultTally {
  const sum = new Map<string, number | string>();
  for (const [fault, entry] of tallies.flatMap((tally) => Object.entries(tally))) {
    const before = sum.get(fault);
    if (typeof before !== "number") sum.set(fault, entry);
    else if (typeof entry === "number") sum.set(fault, before + entry);
  }
  return Object.fromEntries(sum);
}

/** `missed` groups the faults by their reason, and is empty if every kind ran. */
export function describeTally(tally: FaultTally): Record<"ran" | "missed", string> {
  const entries = Object.entries(tally).sort(([left], [right]) => (left < right ? -1 : 1));
  const ran = entries
    .flatMap(([fault, count]) => (typeof count === "number" ? { fault, count } : []))
    .sort((left, right) => right.count - left.count);
  const total = ran.reduce((sum, { count }) => sum + count, 0);
  const counts = ran.map(({ fault, count }) => `${count} ${fault}`).join(", ");
  const reasons = new Set(entries.flatMap(([, why]) => (typeof why === "string" ? why : [])));
  const missed = [...reasons].map(
    (why) => `${entries.flatMap(([fault, it]) => (it === why ? fault : [])).join(", ")} (${why})`,
  );
  const effect = `${total} took effect`;
  return { ran: total === 0 ? effect : `${effect}: ${counts}`, missed: missed.join("; ") };
}

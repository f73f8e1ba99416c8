/** The writes of a request file that are lost, half done or doubled, each with the fault that hit it. */
import type { RunEvent } from "../../record/types.ts";
import { isAllowedPart, promisedOf } from "../requests/allowances.ts";
import { isDoubled, isMiss } from "../requests/readings.ts";
import type { TracedWrite, WriteTable } from "../writes/writes.ts";
import { exposureOf, type Hit, hitFinder } from "./loss-age.ts";
import { stuckWritesOf } from "./retries.ts";

export interface Case {
  /** The check that it concerns. A write may have several cases. */
  readonly check: "durability" | "atomicity" | "duplicates" | "retries";
  readonly write: TracedWrite;
  /** The first fault after its first attempt, if there was one. */
  readonly hit: Hit | undefined;
  readonly ageMs: number | undefined;
  /** The file's `@allow` lines accept it. */
  readonly isAllowed: boolean;
}

export function casesOf(table: WriteTable, events: readonly RunEvent[]): readonly Case[] {
  const hitAfter = hitFinder(events, table.failures);
  const stuck = new Set(stuckWritesOf(table));
  return table.writes.flatMap((write) => {
    const { attempts, readings, fate, isAcknowledged } = write;
    const hit = hitAfter(attempts[0]?.invokedAt ?? 0);
    const { ageMs } = exposureOf(attempts, hitAfter);
    const cases: Case[] = [];
    if (fate === "lost" || fate === "half-done") {
      const isDue = isAcknowledged || fate === "lost";
      const isAllowed =
        !promisedOf(readings, ageMs).some(isMiss) ||
        (!isDue && isAllowedPart(readings, write.progress));
      cases.push({
        check: isDue ? "durability" : "atomicity",
        write,
        hit,
        ageMs,
        isAllowed,
      });
    }
    const surplus = readings.filter(isDoubled);
    const isAllowed = surplus.every(({ read }) => read.allows?.duplicates);
    if (surplus.length > 0) cases.push({ check: "duplicates", write, hit, ageMs, isAllowed });
    if (stuck.has(write)) cases.push({ check: "retries", write, hit, ageMs, isAllowed: false });
    return cases;
  });
}

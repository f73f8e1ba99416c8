/** The writes of a request file that are lost, half done or doubled, each with the fault that hit it. */
import type { RunEvent } from "../../record/types.ts";
import { promisedOf } from "../requests/allowances.ts";
import { isMiss } from "../requests/readings.ts";
import type { Operation } from "../shared/operations.ts";
import type { TracedWrite } from "./fates.ts";
import { ageMsAt, endedAtOf, failureTimesOf, type Hit, hitFinder } from "./loss-age.ts";

export interface Case {
  /** The check that it concerns. A write may have a case for `duplicates` and for one other. */
  readonly check: "durability" | "atomicity" | "duplicates";
  readonly write: TracedWrite;
  /** The first fault after its first attempt, if there was one. */
  readonly hit: Hit | undefined;
  readonly ageMs: number | undefined;
  /** The file's `@allow` lines accept it. */
  readonly isAllowed: boolean;
}

export function casesOf(
  writes: readonly TracedWrite[],
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly Case[] {
  const hitAfter = hitFinder(events, failureTimesOf(operations));
  return writes.flatMap((write) => {
    const { attempts, readings, fate, isAcknowledged } = write;
    const hit = hitAfter(attempts[0]?.invokedAt ?? 0);
    // A retry that is acknowledged makes the promise again.
    const promise = attempts.find(({ end }) => end.kind === "ok") ?? attempts[0];
    const ageMs = promise && ageMsAt(hitAfter(promise.invokedAt), endedAtOf(promise));
    const cases: Case[] = [];
    if (fate === "lost" || fate === "half-done") {
      const isAllowed = !promisedOf(readings, ageMs).some(isMiss);
      cases.push({
        check: isAcknowledged ? "durability" : "atomicity",
        write,
        hit,
        ageMs,
        isAllowed,
      });
    }
    const surplus = readings.filter(({ showing }) => showing === "more");
    const isAllowed = surplus.every(({ read }) => read.allows?.duplicates);
    if (surplus.length > 0) cases.push({ check: "duplicates", write, hit, ageMs, isAllowed });
    return cases;
  });
}

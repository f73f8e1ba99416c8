/**
 * Reports that the login of a request file ended during a fault. Its client then logs in again. A
 * lost session gets the same reply as one that expired in the outage, so the text names both causes.
 */
import type { RunEvent } from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { partitionPoint } from "../shared/stats.ts";
import { counted, grouped } from "../shared/wording.ts";

/** A login that was still accepted after the fault, or already refused before it, does not count. */
export function describeEndedLogins(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly string[] {
  if (!operations.some(({ details }) => details?.hasEndedLogin)) return [];
  const replied = operations.filter(
    ({ role, end, details }) => role !== "readback" && (end.kind === "ok" || details?.isLoggedOut),
  );
  const lastAcknowledged = replied.findLastIndex(({ end }) => end.kind === "ok");
  const faults = faultsOf(events);
  const idleTimesUs = faults.flatMap(({ at }, index) => {
    const until = faults[index + 1]?.at ?? Number.POSITIVE_INFINITY;
    // The requests of the next moments may still reach the application before the fault does.
    const outage = operations.find(({ end, invokedAt }) => invokedAt >= at && end.kind !== "ok");
    const first = partitionPoint(
      replied,
      ({ invokedAt }) => invokedAt < (outage?.invokedAt ?? until),
    );
    const next = replied[first];
    const last = replied[first - 1];
    if (last?.end.kind !== "ok" || next?.details?.isLoggedOut !== true) return [];
    return next.invokedAt < until && first < lastAcknowledged
      ? next.invokedAt - last.invokedAt
      : [];
  });
  if (idleTimesUs.length === 0) return [];
  const ended = `${grouped(idleTimesUs.length)} of ${counted(faults.length, "fault")}`;
  const idle = (Math.min(...idleTimesUs) / 1_000_000).toFixed(1);
  return [
    `The login was refused after ${ended}, so Faultline logged in again. Either the application lost the session or its key, and your users would have to log in too. Or the login merely expired: by its age, by a newer login, or after as little as ${idle} s without a write.`,
  ];
}

/** Reports that a fault ended the login of a request file. Its client then logs in again. */
import type { RunEvent } from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { partitionPoint } from "../shared/stats.ts";
import { counted, grouped } from "../shared/wording.ts";

/** A login that expires by its age is first accepted after the fault, or refused before it. */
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
  const ending = faults.filter(({ at }, index) => {
    const until = faults[index + 1]?.at ?? Number.POSITIVE_INFINITY;
    // The requests of the next moments may still reach the application before the fault does.
    const outage = operations.find(({ end, invokedAt }) => invokedAt >= at && end.kind !== "ok");
    const first = partitionPoint(
      replied,
      ({ invokedAt }) => invokedAt < (outage?.invokedAt ?? until),
    );
    const next = replied[first];
    const wasValid = replied[first - 1]?.end.kind === "ok";
    return (
      wasValid && next?.details?.isLoggedOut && next.invokedAt < until && first < lastAcknowledged
    );
  });
  if (ending.length === 0) return [];
  return [
    `The login did not survive ${grouped(ending.length)} of ${counted(faults.length, "fault")}, so Faultline logged in again. Your users would have to do the same. Keep sessions, and the key that signs them, in a volume or the database.`,
  ];
}

/**
 * Counts the primary changes of a server under test, such as etcd. It also warns if a fault hit the
 * primary and no other node took over.
 */
import { eventsNamed } from "../../record/events.ts";
import type { HistoryLine, RunEvent } from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import { phaseStart } from "../shared/operations.ts";

export interface Leaders {
  /** From the start of the load to the final reads. As in etcd's metric, a re-election counts. */
  readonly changes: number;
  /** No node leads, so there is no such figure. */
  readonly hasPeers?: true;
  /** Present if a fault hit the primary and no other node took over. */
  readonly warning?: string;
}

export function leadersIn(events: readonly RunEvent[], lines: readonly HistoryLine[]): Leaders {
  if (eventsNamed(events, "state").some(({ derived }) => derived === "peer"))
    return { changes: 0, hasPeers: true };
  const from = phaseStart(lines, "warm-up") ?? 0;
  const to = phaseStart(lines, "final-reads") ?? Number.POSITIVE_INFINITY;
  const promotions = eventsNamed(events, "promoted").filter(({ at }) => at < to);
  const changes = [...promotions, ...eventsNamed(events, "re-elected")].filter(
    ({ at }) => at > from && at < to,
  ).length;
  const hit = faultsOf(events).find(
    ({ at, fault, target }) =>
      fault !== "jump-clock" &&
      target === promotions.findLast((promotion) => promotion.at <= at)?.host,
  );
  if (hit === undefined || promotions.some(({ at }) => at > hit.at)) return { changes };
  const warning = `no other node took over after ${hit.fault} of the primary, so the run does not show that a failover is safe`;
  return { changes, warning };
}

/**
 * The check `real-links`, of a run on the user's own sites: no link between them fell silent by
 * itself (event `link-silent`). The harness watches these links on connections that bypass its
 * fault-injecting proxies, so a fault of the plan is never the cause.
 */
import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { numberField } from "../shared/events.ts";

export interface UnplannedOutage {
  readonly forMs: number;
  readonly text: string;
}

/** Longest first. */
export function unplannedOutagesIn(events: readonly RunEvent[]): readonly UnplannedOutage[] {
  return eventsNamed(events, "link-silent")
    .map((event) => {
      const forMs = Math.round(numberField(event, "forUs") / 1_000);
      const from = (numberField(event, "fromAtUs") / 1e6).toFixed(1);
      const text = `the link between sites ${event.sites?.join(" and ")} carried nothing for ${forMs} ms from ${from} s, which no fault of the plan caused`;
      return { forMs, text };
    })
    .sort((left, right) => right.forMs - left.forMs);
}

/**
 * An outage that outlasts the failure timeout is a fault of its own, so the run's figures are not
 * those of its plan.
 */
export function checkRealLinks(events: readonly RunEvent[], timeoutMs: number): CheckResult {
  const name = "real-links";
  const [longest] = unplannedOutagesIn(events);
  if (longest !== undefined && longest.forMs >= timeoutMs)
    return { name, verdict: "unknown", why: longest.text };
  const why = `no link between the sites fell silent by itself for the failure timeout of ${timeoutMs} ms`;
  return { name, verdict: "pass", why };
}

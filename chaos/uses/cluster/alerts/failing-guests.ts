/** The alerts about a VM whose guest has failed and has not served since. */
import { type EventSource, eventFold } from "../../../../harness/record/event-fold.ts";
import { isEvent } from "../../../../harness/record/events.ts";
import type { ClusterAlert } from "../control/control.ts";

export const GUEST_TRAPPED = "guest-trapped";

const HINT =
  "Fix the program or its data. The hosts retry with a back-off, up to their crash limit. After that, run `faultline fault restart-host --on a --for 1s`.";

/** The last error of each such VM. */
const failuresOf = eventFold<Map<unknown, string>>(
  () => new Map(),
  (failures, event) => {
    if (event.what !== "vm") return failures;
    const { vm, source, state, why } = event;
    if (state === "announced") failures.delete(vm);
    if (state === "trapped") failures.set(vm, `${vm} on ${source}: ${why}`);
    return failures;
  },
);

/** The remedy for a compose guest that has ended, until it serves again. */
export const endedGuestAlerts = eventFold<readonly ClusterAlert[]>(
  () => [],
  (alerts, event) => {
    if (event.what === "vm" && event.state === "announced") return [];
    if (!isEvent(event, "guest-failed")) return alerts;
    const { source, code, member, hint } = event;
    const cause = member === undefined ? code : `${code} (${member})`;
    return [{ code: "guest-failed", details: [`${source}: ${cause}`], hint }];
  },
);

/** Of a pool. */
export function failingGuestAlerts(rig: EventSource): readonly ClusterAlert[] {
  const details = [...failuresOf(rig).values()];
  return details.length === 0 ? [] : [{ code: GUEST_TRAPPED, details, hint: HINT }];
}

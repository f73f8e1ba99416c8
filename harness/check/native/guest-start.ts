/** The check `guest-start`: a native guest starts on the host that takes over. */

import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { guestStarts } from "./guest-starts.ts";

const SHARED_PORTS =
  "Without data in the guest's file, both hosts share this machine's ports. Add it, or listen only on the given address";

/** Empty unless a host failed to start the guest, and its retries did not restore the service. */
export function checkGuestStart(events: readonly RunEvent[]): readonly CheckResult[] {
  const starts = guestStarts(events);
  const failure = eventsNamed(events, "guest-not-started").find(
    ({ at, source, cause }) =>
      cause === "port-taken" || starts.find((start) => start.at > at)?.source !== source,
  );
  if (failure === undefined) return [];
  const name = "guest-start";
  const why = `on ${failure.source}, ${failure.why}`;
  // Real hosts would have no such clash, so the downtime says nothing about them.
  if (failure.cause === "port-taken")
    return [{ name, verdict: "unknown", why: `${why}. ${SHARED_PORTS}` }];
  const remedy = remedyOf(events, failure);
  const concern = failure.cause === "timeout" ? "time" : "exits";
  return [
    { name, verdict: "fail", why: remedy === undefined ? why : `${why}. ${remedy}`, concern },
  ];
}

/** The hint that a compose guest's host gave for the boot that `end` ends. */
export function remedyOf(
  events: readonly RunEvent[],
  end: Pick<RunEvent, "at" | "source">,
): string | undefined {
  const isEarlier = ({ at, source }: RunEvent): boolean => source === end.source && at <= end.at;
  const mountedAt = eventsNamed(events, "guest-mounted").findLast(isEarlier)?.at ?? 0;
  const failure = eventsNamed(events, "guest-failed").findLast(isEarlier);
  return failure !== undefined && failure.at >= mountedAt ? failure.hint : undefined;
}

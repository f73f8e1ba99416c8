/** Detects an application that served its requests without the protected service. */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";

/**
 * Such as "app never connected to db", or null. Every connection to the guest passes a switch, which
 * reports the guest's replies as `outputs`.
 */
export function describeUnreachedGuest(events: readonly RunEvent[]): string | null {
  const { services = [], site = null } = eventsNamed(events, "application")[0] ?? {};
  if (site === null || services.length === 0 || eventsNamed(events, "outputs").length > 0)
    return null;
  return `${services.join(", ")} never connected to ${eventsNamed(events, "guest")[0]?.name}`;
}

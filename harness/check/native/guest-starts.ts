import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";

/**
 * The events at which a native guest began to serve. With a recovery site, a VM also runs as the
 * replica, without its guest. A site reports the role `active` once the guest serves.
 */
export function guestStarts(
  events: readonly RunEvent[],
  hasRecoverySite = events.some(({ what }) => what === "dr-role"),
): readonly RunEvent[] {
  if (hasRecoverySite)
    return eventsNamed(events, "dr-role").filter(({ role }) => role === "active");
  return eventsNamed(events, "vm")
    .filter(({ state }) => state === "announced")
    .filter(({ boot }, index, list) => list.findIndex((other) => other.boot === boot) === index);
}

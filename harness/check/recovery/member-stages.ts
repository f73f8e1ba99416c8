import { MEMBER_STAGE } from "../../record/downtime.ts";
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";

/** When each member of a compose guest became ready during one boot. Empty for a single member. */
export function memberStagesOf(
  events: readonly RunEvent[],
  mounted: Micros,
  served: Micros,
): Readonly<Record<`member:${string}`, number>> {
  const changes = eventsNamed(events, "guest-member").filter(
    ({ at }) => at >= mounted && at <= served,
  );
  if (new Set(changes.map(({ member }) => member)).size < 2) return {};
  const ready = changes.filter(
    ({ state, isAwaited }) => state === "healthy" || (state === "listening" && isAwaited !== false),
  );
  return Object.fromEntries(
    ready.map(({ member, at }) => [MEMBER_STAGE + member, (at - mounted) / 1_000]),
  );
}

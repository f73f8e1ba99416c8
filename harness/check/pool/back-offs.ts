/**
 * The time for which a pool's host must leave a VM alone after its program did not start there (rule
 * HA11). That time is downtime, but the program causes it, so the pool's own limits leave it out.
 * So they do with the program's own recovery.
 */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import type { Gap } from "../recovery/gaps.ts";
import { outside } from "../recovery/pauses.ts";
import { faultsOf, healedAt } from "../shared/events.ts";
import { guestSpansIn } from "../timeline/guest-time.ts";
import { hostOf, type PoolPeriod, type PoolRecord } from "./periods.ts";

/** @param firstMs the back-off after a host's first failure; it doubles with each further one */
export function withoutBackOffs(
  periods: readonly PoolPeriod[],
  events: readonly RunEvent[],
  firstMs: number,
): readonly PoolPeriod[] {
  const nextMs = new Map<string, number>();
  const backOffs = eventsNamed(events, "guest-not-started").map(({ at, source }): Gap => {
    const waitMs = nextMs.get(source) ?? firstMs;
    nextMs.set(source, 2 * waitMs);
    return { from: at, to: at + 1_000 * waitMs };
  });
  return periods.map((period) => ({ ...period, gaps: backOffs.reduce(without, period.gaps) }));
}

/** A guest on a host with a fault excuses nothing, since another host should restart it. */
export function withoutGuestTime(
  periods: readonly PoolPeriod[],
  { events, hasApplication }: Pick<PoolRecord, "events"> & { readonly hasApplication?: boolean },
): readonly PoolPeriod[] {
  const faults = faultsOf(events);
  const spans = guestSpansIn(events, { hasApplication }).flatMap((span) =>
    faults
      .filter((fault) => hostOf(fault) === span.host)
      .map((fault) => ({ from: fault.at, to: healedAt(fault, events) }))
      .reduce(without, [span]),
  );
  return periods.map((period) => ({ ...period, gaps: spans.reduce(without, period.gaps) }));
}

function without(gaps: readonly Gap[], cut: Gap): readonly Gap[] {
  return gaps.flatMap((gap) => outside(gap, [cut])).filter(({ from, to }) => from < to);
}

/** Finds, in a cluster's events, the times in which a native guest waited for its disk. */

import { concerns } from "../../../../harness/record/by-vm.ts";
import { eventsAfter } from "../../../../harness/record/event-fold.ts";
import { isEvent } from "../../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../../harness/record/types.ts";
import { LAN_SILENCE_US } from "../../../../node/core/switch/contract.ts";
import type { VmStatus } from "../control/control.ts";
import type { Stall } from "./gaps.ts";

/** A reply that has just left the switch reaches the probe within this time. */
const IN_TRANSIT_US = 50_000;

/** With `switchName`, only that switch has seen it. */
type SeenStall = Stall & { readonly switchName?: string };

export class DiskStalls {
  #last: RunEvent | undefined;
  #bootedAt: Micros = -Infinity;
  /** By host, the start of a wait that has not ended. */
  readonly #waits = new Map<string, Micros>();

  /** The stalls that have ended since the last call, and the one that continues. */
  take(
    events: readonly RunEvent[],
    { vm, active }: Pick<VmStatus, "vm" | "active">,
    now: Micros,
  ): readonly SeenStall[] {
    // A host that wakes after a failover reports a wait that no client shared.
    const isReplaced = (host: string): boolean => active !== null && host !== active;
    const stalls: SeenStall[] = [];
    for (const event of eventsAfter(events, this.#last)) {
      if (!concerns(event, vm)) continue;
      if (event.what === "guest-mounted" || event.what === "guest-booted") {
        stalls.push(...this.#unfinished(event.at));
        this.#waits.clear();
        this.#bootedAt = event.at;
      }
      const [, name = ""] = event.source.split(" ");
      // A frozen host serves no disk and reports nothing, but its guest answers until this event.
      const silentUs = silenceBefore(event);
      if (silentUs !== null) {
        const from = event.at - silentUs;
        const to = event.at + IN_TRANSIT_US;
        // A cut link stops the pings too, and they give its time more exactly.
        const ifAnsweredAfter = from + LAN_SILENCE_US / 2;
        stalls.push({ from, to, isCompleted: false, ifAnsweredAfter, switchName: name });
      }
      if (!isEvent(event, "guest-disk-wait") || isReplaced(name)) continue;
      const from = event.at - event.waitedUs;
      if (from < this.#bootedAt) continue;
      this.#waits.delete(name);
      if (event.isOver) stalls.push({ from, to: event.at, isCompleted: true });
      else this.#waits.set(name, from);
    }
    this.#last = events.at(-1);
    for (const host of this.#waits.keys()) if (isReplaced(host)) this.#waits.delete(host);
    return [...stalls, ...this.#unfinished(now)];
  }

  #unfinished(to: Micros): readonly Stall[] {
    return [...this.#waits.values()].map((from) => ({ from, to, isCompleted: false }));
  }
}

/** For how long a host was silent, if a switch gave it up for that. */
function silenceBefore(event: RunEvent): Micros | null {
  if (!isEvent(event, "unfollowed")) return null;
  const { why, silentUs = 0 } = event;
  if (why === "silent") return LAN_SILENCE_US;
  // The switch that times out first tries the trunk, which the other closes within its own timeout.
  const isWithOther =
    why === "closed" && silentUs > LAN_SILENCE_US && silentUs <= 2 * LAN_SILENCE_US;
  return isWithOther ? silentUs : null;
}

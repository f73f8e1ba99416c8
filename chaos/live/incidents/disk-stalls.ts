/** Finds, in the hosts' events, the times in which a native guest waited for its disk. */

import { concerns } from "../../../harness/record/by-vm.ts";
import { eventsAfter } from "../../../harness/record/event-fold.ts";
import { isEvent } from "../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import type { VmStatus } from "../control/control.ts";
import type { Stall } from "./gaps.ts";

export class DiskStalls {
  #last: RunEvent | undefined;
  /** By host, the start of a wait that has not ended. */
  readonly #waits = new Map<string, Micros>();

  /** The stalls that have ended since the last call, and the one that continues. */
  take(
    events: readonly RunEvent[],
    { vm, active }: Pick<VmStatus, "vm" | "active">,
    now: Micros,
  ): readonly Stall[] {
    // A host that wakes after a failover reports a wait that no client shared.
    const isReplaced = (host: string): boolean => active !== null && host !== active;
    const stalls: Stall[] = [];
    for (const event of eventsAfter(events, this.#last)) {
      if (!concerns(event, vm)) continue;
      if (event.what === "guest-mounted" || event.what === "guest-booted") {
        stalls.push(...this.#unfinished(event.at));
        this.#waits.clear();
      }
      const [, host = ""] = event.source.split(" ");
      if (!isEvent(event, "guest-disk-wait") || isReplaced(host)) continue;
      const from = event.at - event.waitedUs;
      this.#waits.delete(host);
      if (event.isOver) stalls.push({ from, to: event.at, isCompleted: true });
      else this.#waits.set(host, from);
    }
    this.#last = events.at(-1);
    for (const host of this.#waits.keys()) if (isReplaced(host)) this.#waits.delete(host);
    return [...stalls, ...this.#unfinished(now)];
  }

  #unfinished(to: Micros): readonly Stall[] {
    return [...this.#waits.values()].map((from) => ({ from, to, isCompleted: false }));
  }
}

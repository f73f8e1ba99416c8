/** The state of a pool, according to its hosts. Each event is read once. */

import { STORAGE } from "../../../node/core/pool/contract.ts";
import { type EventOf, isEvent } from "../../record/events.ts";
import type { Bed } from "../../rig/bed.ts";
import type { System } from "../../rig/system.ts";
import { vmsInTopology } from "../vm/vm-view.ts";

export class PoolView {
  readonly #bed: Bed;
  readonly #system: Pick<System, "topology" | "hosts">;
  #plan: EventOf<"pool"> | null = null;
  #seen = 0;

  constructor(bed: Bed, system: Pick<System, "topology" | "hosts">) {
    this.#bed = bed;
    this.#system = system;
  }

  /** Every host is a member and every VM runs. */
  isWhole(): boolean {
    const { topology } = this.#system;
    const planned = this.#latestPlan()?.members;
    if (planned === undefined || planned.length < topology.hosts.length) return false;
    const isRunning = (vm: string): boolean => this.#system.hosts(vm).some(({ runs }) => runs);
    return this.#members() === planned.length && vmsInTopology(topology).every(isRunning);
  }

  /** The planner's latest result. Negative if a VM with reserved capacity cannot run. */
  tolerates(): number {
    return Math.min(this.#latestPlan()?.tolerates ?? -1, this.#members() - 1);
  }

  #members(): number {
    const bed = this.#bed;
    if (!bed.alive(STORAGE)) return 0;
    return this.#system
      .hosts()
      .filter(({ host, derived }) => derived === "member" && !bed.isPaused(host)).length;
  }

  #latestPlan(): EventOf<"pool"> | null {
    const events = this.#bed.events();
    for (; this.#seen < events.length; this.#seen += 1) {
      const event = events[this.#seen];
      if (isEvent(event, "pool") && event.at >= (this.#plan?.at ?? event.at)) this.#plan = event;
    }
    return this.#plan;
  }
}

/**
 * Derives the health of a pool, whose hosts restart each other's VMs from shared storage. It reads
 * each of their events once. Simulated and real pools use it to report whether they are redundant.
 * The planner is the code that places VMs on hosts.
 */

import { STORAGE } from "../../../node/core/pool/contract.ts";
import { eventFold } from "../../record/event-fold.ts";
import { type EventOf, isEvent } from "../../record/events.ts";
import type { Bed } from "../../rig/bed.ts";
import type { System } from "../../rig/system.ts";
import { vmsInTopology } from "../../vm/vm-view.ts";

const latestPlan = eventFold<EventOf<"pool"> | null>(
  () => null,
  (plan, event) => (isEvent(event, "pool") && event.at >= (plan?.at ?? event.at) ? event : plan),
);

export class PoolView {
  readonly #bed: Bed;
  readonly #system: Pick<System, "topology" | "hosts">;

  constructor(bed: Bed, system: Pick<System, "topology" | "hosts">) {
    this.#bed = bed;
    this.#system = system;
  }

  /** Every host is a member and every VM runs. */
  isWhole(): boolean {
    const { topology } = this.#system;
    const planned = latestPlan(this.#bed)?.members;
    if (planned === undefined || planned.length < topology.hosts.length) return false;
    const isRunning = (vm: string): boolean => this.#system.hosts(vm).some(({ runs }) => runs);
    return this.#members() === planned.length && vmsInTopology(topology).every(isRunning);
  }

  /**
   * How many host failures the pool can survive, by the planner's latest result. Negative if a VM
   * with reserved capacity cannot run.
   */
  tolerates(): number {
    return Math.min(latestPlan(this.#bed)?.tolerates ?? -1, this.#members() - 1);
  }

  #members(): number {
    const bed = this.#bed;
    if (!bed.alive(STORAGE)) return 0;
    return this.#system
      .hosts()
      .filter(({ host, derived }) => derived === "member" && !bed.isPaused(host)).length;
  }
}

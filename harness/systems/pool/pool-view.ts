/** The state of a pool, according to its hosts. Each event is read once. */
import { STORAGE } from "../../../node/core/pool/contract.ts";
import type { RunEvent } from "../../record/types.ts";
import type { Rig } from "../../rig/rig.ts";
import { vmsInTopology } from "../vm/vm-view.ts";

export class PoolView {
  readonly #rig: Rig;
  #plan: RunEvent | null = null;
  #seen = 0;

  constructor(rig: Rig) {
    this.#rig = rig;
  }

  /** Every host is a member and every VM runs. */
  isWhole(): boolean {
    const { topology } = this.#rig;
    const planned = this.#latestPlan()?.["members"];
    if (!Array.isArray(planned) || planned.length < topology.hosts.length) return false;
    const isRunning = (vm: string): boolean => this.#rig.hosts(vm).some(({ runs }) => runs);
    return this.#members() === planned.length && vmsInTopology(topology).every(isRunning);
  }

  /** The planner's latest result. Negative if a VM with reserved capacity cannot run. */
  tolerates(): number {
    return Math.min(Number(this.#latestPlan()?.["tolerates"] ?? -1), this.#members() - 1);
  }

  #members(): number {
    const rig = this.#rig;
    if (!rig.alive(STORAGE)) return 0;
    return rig.hosts().filter(({ host, derived }) => derived === "member" && !rig.isPaused(host))
      .length;
  }

  #latestPlan(): RunEvent | null {
    const events = this.#rig.events();
    for (; this.#seen < events.length; this.#seen += 1) {
      const event = events[this.#seen];
      if (event?.what === "pool" && event.at >= (this.#plan?.at ?? event.at)) this.#plan = event;
    }
    return this.#plan;
  }
}

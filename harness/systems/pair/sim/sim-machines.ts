import type { Micros } from "../../../record/types.ts";
import type { MachineFaults } from "../../../rig/rig.ts";
import type { SimHost } from "./sim-host.ts";

export interface SimMachinesOptions {
  readonly any: (host: string) => SimHost;
  /** Throws if the host is dead. */
  readonly living: (host: string) => SimHost;
  readonly now: () => Micros;
}

/** Faults of the machines in simulated hosts. */
export class SimMachines implements MachineFaults {
  hasFlipped = false;
  readonly #hosts: SimMachinesOptions;

  constructor(hosts: SimMachinesOptions) {
    this.#hosts = hosts;
  }

  async flip(host: string, at: number): Promise<Micros | null> {
    const { living, now } = this.#hosts;
    this.hasFlipped = true;
    return living(host).machine().flip(at) ? now() : null;
  }

  async crash(host: string): Promise<Micros | null> {
    const { living, now } = this.#hosts;
    return living(host).machine().crash() ? now() : null;
  }

  async pause(host: string): Promise<Micros> {
    const { living, now } = this.#hosts;
    living(host).machine().pause();
    return now();
  }

  async resume(host: string): Promise<void> {
    this.#hosts.any(host).machine().resume();
  }

  isPaused(host: string): boolean {
    return this.#hosts.any(host).machine().isPaused();
  }
}

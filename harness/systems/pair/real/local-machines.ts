import type { Micros } from "../../../record/types.ts";
import type { MachineFaults } from "../../../rig/rig.ts";

export interface LocalMachinesOptions {
  /** Throws for a dead host. */
  readonly ask: (host: string, request: Asked) => Promise<Readonly<Record<string, unknown>>>;
  readonly isAlive: (host: string) => boolean;
  readonly now: () => Micros;
}

/** Injects machine faults into real hosts through their control channels. */
export class LocalMachines implements MachineFaults {
  readonly #hosts: LocalMachinesOptions;
  readonly #paused = new Set<string>();

  constructor(hosts: LocalMachinesOptions) {
    this.#hosts = hosts;
  }

  async flip(host: string, at: number): Promise<Micros | null> {
    const now = this.#hosts.now();
    const answer = await this.#hosts.ask(host, { kind: "flip", at });
    return answer["hasFlipped"] === true ? now : null;
  }

  async crash(host: string): Promise<Micros | null> {
    const now = this.#hosts.now();
    const answer = await this.#hosts.ask(host, { kind: "crash-machine" });
    return answer["hasCrashed"] === true ? now : null;
  }

  async pause(host: string): Promise<Micros> {
    const now = this.#hosts.now();
    const answer = await this.#hosts.ask(host, { kind: "pause-machine" });
    if (answer["isPaused"] === true) this.#paused.add(host);
    return now;
  }

  async resume(host: string): Promise<void> {
    const { ask, isAlive } = this.#hosts;
    if (this.#paused.delete(host) && isAlive(host)) await ask(host, { kind: "resume-machine" });
  }

  isPaused(host: string): boolean {
    return this.#paused.has(host);
  }
}

type Asked =
  | { readonly kind: "flip"; readonly at: number }
  | { readonly kind: "crash-machine" | "pause-machine" | "resume-machine" };

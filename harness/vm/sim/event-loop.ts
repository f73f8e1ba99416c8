/**
 * The event loop of a simulated host, as the drivers of native and checkpointed guests use it. It
 * gives them timers, and delivers their events to the core in order and between steps.
 */
import type { Timers } from "../../../node/ports/machine-client.ts";
import type { Draws } from "../../bed/sim/draws.ts";
import type { Standstill } from "../../bed/sim/gate.ts";
import { millis, type World } from "../../bed/sim/world.ts";

/** The longest turn. */
const TURN_US = 200;

interface Options {
  readonly process: string;
  readonly draws: Draws;
  readonly standstill: Standstill;
}

export class EventLoop implements Timers {
  readonly #world: World;
  readonly #options: Options;
  #queue: (() => void)[] = [];
  #incarnation = 0;

  constructor(world: World, options: Options) {
    this.#world = world;
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#queue.length === 0;
  }

  readonly after: Timers["after"] = (delay, act) => {
    let isCancelled = false;
    this.#schedule(millis(delay), () => {
      if (!isCancelled) act();
    });
    return () => {
      isCancelled = true;
    };
  };

  readonly defer: Timers["defer"] = (act) => this.#schedule(0, act);

  /** Runs `act` after everything that was posted before it. A stall delays an idle queue. */
  post(act: () => void, stallUs = 0): void {
    if (this.#queue.push(act) === 1) this.#schedule(stallUs, () => this.#drain());
  }

  /** The process has ended. */
  reset(): void {
    this.#incarnation += 1;
    this.#queue = [];
  }

  #drain(): void {
    const incarnation = this.#incarnation;
    for (const act of this.#queue.splice(0)) if (incarnation === this.#incarnation) act();
  }

  #schedule(delayUs: number, act: () => void): void {
    const { process, draws, standstill } = this.#options;
    const incarnation = this.#incarnation;
    this.#world.clock.after(delayUs + draws.between(1, TURN_US), () => {
      if (incarnation === this.#incarnation)
        standstill.all.pass(() => this.#world.guarded(process, act));
    });
  }
}

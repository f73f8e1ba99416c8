/**
 * Adds writes between the slots of the probe's timetable at the start of a warm-up. Compilers and
 * caches warm up by the number of requests, so at a low rate they would stay cold for a minute.
 */
import type { Micros } from "../../record/types.ts";
import type { Burst } from "../../rig/client.ts";
import type { Clock } from "../../rig/connection.ts";
import type { Ending } from "../contract.ts";

/** Keeps a system busy, but builds no queue that could outlast the burst. */
const IN_FLIGHT_MAX = 2;

export class BurstPacer {
  readonly #clock: Pick<Clock, "now">;
  readonly #endsAt: Micros;
  #writesLeft: number;
  #inFlight = 0;

  constructor(clock: Pick<Clock, "now">, burst: Burst = { writes: 0, withinMs: 0 }) {
    this.#clock = clock;
    this.#endsAt = clock.now() + 1_000 * burst.withinMs;
    this.#writesLeft = burst.writes;
  }

  sent(): void {
    this.#inFlight += 1;
  }

  /** Whether to send another write now. A failure never causes one. */
  ended({ kind }: Pick<Ending, "kind">): boolean {
    this.#inFlight -= 1;
    if (kind !== "ok" || this.#writesLeft === 0) return false;
    this.#writesLeft -= 1;
    return this.#inFlight < IN_FLIGHT_MAX && this.#clock.now() < this.#endsAt;
  }

  stop(): void {
    this.#writesLeft = 0;
  }
}

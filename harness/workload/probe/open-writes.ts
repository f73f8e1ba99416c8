/**
 * Bounds the writes that the probe has open with an application under an emulator.
 *
 * A takeover leaves the emulator cold, and requests then pile up. A crowd makes a pool open
 * connections, each of which costs the emulator more than many requests. A pool that keeps few idle
 * ones opens them again and again, so the probe's own rate would keep the application down.
 *
 * While the limit is reached, the next scheduled write waits, and stands for those that follow it.
 * The history has it from its own time, so the wait counts as downtime. No queue builds up, which
 * would turn a slower link into an outage.
 */
import type { RequestDetails } from "../../record/request-details.ts";
import { type Micros, NOT_SENT } from "../../record/types.ts";
import type { Clock, SystemSession } from "../../rig/connection.ts";

interface Waiting {
  skippedSlots: number;
  readonly send: () => void;
  readonly cancel: () => void;
}

export class OpenWrites {
  /** When a slot was last skipped. */
  skippedAt: Micros = Number.NEGATIVE_INFINITY;
  readonly #clock: Pick<Clock, "now">;
  readonly #limit: number;
  #open = 0;
  #waiting: Waiting | null = null;

  constructor(clock: Pick<Clock, "now">, limit: number) {
    this.#clock = clock;
    this.#limit = limit;
  }

  /** True if a slot waits already. It then stands for this one too, which must not be sent. */
  skipsSlot(): boolean {
    if (this.#waiting === null) return false;
    this.#waiting.skippedSlots += 1;
    this.skippedAt = this.#clock.now();
    return true;
  }

  /** The session for the write of a slot that was not skipped. */
  through(session: SystemSession): SystemSession {
    const invoke: SystemSession["invoke"] = (method, args, done) => {
      const dueAt = this.#clock.now();
      const send = (held?: RequestDetails): void => {
        this.#open += 1;
        session.invoke(method, args, (ending) => {
          done(held ? { ...ending, details: { ...ending.details, ...held } } : ending);
          this.#open -= 1;
          this.#takeWaiting()?.send();
        });
      };
      if (this.#open < this.#limit) return send();
      const waiting: Waiting = {
        skippedSlots: 0,
        send: () => send({ heldUs: this.#clock.now() - dueAt, skippedSlots: waiting.skippedSlots }),
        cancel: () => done({ kind: "fail", error: NOT_SENT }),
      };
      this.#waiting = waiting;
    };
    return { ...session, invoke };
  }

  /** Call it before the sessions close. */
  close(): void {
    this.#takeWaiting()?.cancel();
  }

  #takeWaiting(): Waiting | null {
    const waiting = this.#waiting;
    this.#waiting = null;
    return waiting;
  }
}

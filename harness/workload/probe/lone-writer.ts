/**
 * Pauses the probe and sends single writes in its place, so that the flushes which follow belong to
 * one write (chaos/run/steps/aim).
 */
import type { Micros } from "../../record/types.ts";
import type { LoneCommand, LoneStatus } from "../../rig/client.ts";
import type { Clock } from "../../rig/connection.ts";
import type { Ending } from "../contract.ts";
import type { Choice } from "../history/choice.ts";

export interface LoneSender {
  readonly choose: () => Choice;
  readonly send: (choice: Choice, ended: (ending: Pick<Ending, "kind">) => void) => void;
  /** When the last write ended. Null while any is in flight. */
  readonly idleSince: () => Micros | null;
  /** Gets the last write of each pause, which is the one that a fault may hit. */
  readonly aimedAt?: ((choice: Choice) => void) | undefined;
}

interface Pause {
  readonly askedAt: Micros;
  /** When the probe's own writes had ended. */
  pausedAt?: Micros;
  /** Chosen early, since the host must know its value before it is sent. */
  next: Choice;
  sent?: Choice;
  last?: LoneStatus["last"];
}

export class LoneWriter {
  readonly #clock: Pick<Clock, "now">;
  readonly #sender: LoneSender;
  #pause: Pause | null = null;

  constructor(clock: Pick<Clock, "now">, sender: LoneSender) {
    this.#clock = clock;
    this.#sender = sender;
  }

  get isPaused(): boolean {
    return this.#pause !== null;
  }

  take(command: LoneCommand): void {
    const pause = this.#pause;
    if (command === "resume") this.#pause = null;
    if (command === "resume" && pause?.sent !== undefined) this.#sender.aimedAt?.(pause.sent);
    if (command === "pause")
      this.#pause ??= { askedAt: this.#clock.now(), next: this.#sender.choose() };
    if (command !== "write" || pause === null) return;
    pause.sent = pause.next;
    this.#sender.send(pause.next, ({ kind }) => {
      pause.last = { endedAt: this.#clock.now(), isServed: kind === "ok" };
      pause.next = this.#sender.choose();
    });
  }

  /** Undefined unless the probe is paused, and no write is in flight. */
  status(): LoneStatus | undefined {
    const pause = this.#pause;
    const idleSince = this.#sender.idleSince();
    if (pause === null || idleSince === null) return undefined;
    pause.pausedAt ??= Math.max(pause.askedAt, idleSince);
    const { askedAt: stoppedAt, pausedAt, next, last } = pause;
    const nextValue = typeof next.value === "string" ? next.value : "";
    return { stoppedAt, pausedAt, nextValue, last };
  }
}

/**
 * Models packet loss on one TCP connection for the simulator and the embedded proxy, which carry
 * messages instead of packets. It holds each message back for as long as the kernel's
 * retransmissions would. The caller then adds the link's latency.
 */
import { type Path, Sender } from "./sender.ts";

export type Way = "forward" | "backward";

/** Times are in milliseconds. */
export interface Surroundings {
  now(): number;
  /** Calls `act` after at least this long. */
  after(ms: number, act: () => void): void;
  /** Uniform from 0 up to 1. */
  random(): number;
  pathOf(way: Way): Path;
}

export class LossyConnection {
  readonly #around: Surroundings;
  #senders: Readonly<Record<Way, Sender>> | null = null;
  #wakeAt = Infinity;

  constructor(around: Surroundings) {
    this.#around = around;
  }

  /** @param release gets the time at which the message left; called in the order of `send` */
  send(way: Way, bytes: number, release: (at: number) => void): void {
    const now = this.#around.now();
    this.#senders ??= {
      forward: this.#senderOf("forward", "backward"),
      backward: this.#senderOf("backward", "forward"),
    };
    this.#advance(now);
    this.#senders[way].write(now, bytes, release);
    this.#sleep(now);
  }

  /** The loss has ended: releases every message now. */
  flush(): void {
    const senders = Object.values(this.#senders ?? {});
    this.#senders = null;
    for (const sender of senders) sender.flush(this.#around.now());
  }

  #senderOf(way: Way, other: Way): Sender {
    const around = this.#around;
    return new Sender({
      out: () => around.pathOf(way),
      back: () => around.pathOf(other),
      random: () => around.random(),
      onSegment: (at) => this.#senders?.[other].acknowledgeWith(at),
    });
  }

  #advance(now: number): void {
    while (this.#senders !== null) {
      const { forward, backward } = this.#senders;
      const first = forward.nextAt();
      const second = backward.nextAt();
      if (Math.min(first, second) > now) return;
      (first <= second ? forward : backward).step(Math.min(first, second));
    }
  }

  /** Only a held message needs a timer. Otherwise the next `send` catches up. */
  #sleep(now: number): void {
    const held = Object.values(this.#senders ?? {}).filter(({ isHolding }) => isHolding);
    const at = Math.min(...held.map((sender) => sender.nextAt()));
    if (at >= this.#wakeAt) return;
    this.#wakeAt = at;
    this.#around.after(at - now, () => {
      if (this.#wakeAt !== at) return;
      this.#wakeAt = Infinity;
      const woken = Math.max(at, this.#around.now());
      this.#advance(woken);
      this.#sleep(woken);
    });
  }
}

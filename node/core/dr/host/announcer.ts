import type { HostEffect } from "../../pair/contract/contract.ts";
import type { Announcement } from "../../switch/frames.ts";

type Send = Extract<HostEffect, { readonly kind: "send-switch" }>;

/**
 * A replica's machine runs with its guest powered off, and must attract no clients. This holds the
 * host's announcements back until the site is active, and adds the epoch to them.
 */
export class Announcer {
  readonly #emit: (effect: HostEffect) => void;
  /** By switch. */
  readonly #latest = new Map<string, readonly [Send, Announcement]>();
  #epoch: number | null = null;

  constructor(emit: (effect: HostEffect) => void) {
    this.#emit = emit;
  }

  announce(send: Send, announcement: Announcement): void {
    this.#latest.set(send.switch, [send, announcement]);
    const epoch = this.#epoch;
    if (epoch === null) return;
    this.#emit({ ...send, frame: { kind: "announce", announcement: { ...announcement, epoch } } });
  }

  /** @param epoch null while the site is not active */
  setEpoch(epoch: number | null): void {
    if (epoch === this.#epoch) return;
    this.#epoch = epoch;
    for (const [send, announcement] of this.#latest.values()) {
      const { vm, vmBoot } = announcement;
      if (epoch !== null) this.announce(send, announcement);
      else this.#emit({ ...send, frame: { kind: "withdraw", vm, vmBoot, isLost: false } });
    }
  }
}

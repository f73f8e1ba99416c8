/**
 * Batches a host's traffic with its switches, the processes that forward clients to it.
 * host-driver.ts passes every event through `hold`, and every frame for a switch through `send`.
 * Frames keep their order, and wait at most until the next timer tick.
 */
import type { HostEffect } from "../../core/pair/contract/contract.ts";

type Sent = Extract<HostEffect, { readonly kind: "send-switch" }>;

export class LanBatching<Input extends { readonly kind: string }> {
  readonly #isBusy: () => boolean;
  readonly #send: (effect: Sent) => void;
  readonly #inputs: Input[] = [];
  readonly #receipts: Sent[] = [];
  #isOverdue = false;

  /** @param isBusy whether the guest is running a batch or the disk is flushing */
  constructor(isBusy: () => boolean, send: (effect: Sent) => void) {
    this.#isBusy = isBusy;
    this.#send = send;
  }

  /** Keeps an event of a switch for `takeInputs`. False for any other event. */
  hold(input: Input): boolean {
    const { kind } = input;
    if (kind !== "switch-frame" && kind !== "switch-up" && kind !== "switch-down") return false;
    this.#inputs.push(input);
    return true;
  }

  /**
   * Group commit: requests that arrive during a flush run as one batch after it. Run one by one,
   * each would queue for a flush of its own, since the guest's flushes reach the disk in order.
   */
  takeInputs(): Input[] {
    const isDue = this.#isOverdue || !this.#isBusy();
    this.#isOverdue = false;
    return isDue ? this.#inputs.splice(0) : [];
  }

  /** An ACK of client data (`rack`) waits to share a packet with the reply, like a delayed ACK. */
  send(effect: Sent): void {
    this.#receipts.push(effect);
    if (effect.frame.kind !== "rack" || !this.#isBusy()) this.#sendAll();
  }

  tick(): void {
    this.#isOverdue = true;
    this.#sendAll();
  }

  #sendAll(): void {
    for (const effect of this.#receipts) this.#send(effect);
    this.#receipts.length = 0;
  }
}

/**
 * Batches a host's traffic with its switches. The driver passes every event through `hold` and
 * every frame for a switch through `send`. Frames keep their order, and wait one tick at most.
 */
import type { HostEffect } from "../core/pair/contract/contract.ts";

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
   * each would queue for a flush of its own, since flush epochs reach the disk in order.
   */
  takeInputs(): Input[] {
    const isDue = this.#isOverdue || !this.#isBusy();
    this.#isOverdue = false;
    return isDue ? this.#inputs.splice(0) : [];
  }

  /** A receipt for client data waits to share a packet with the reply, like TCP's delayed ACK. */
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

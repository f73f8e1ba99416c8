/**
 * Batches a host's traffic with its switches. Frames keep their order and wait until the next tick
 * at most, so to the protocol this is an ordinary network delay.
 */
import type { SessionId } from "../core/machine/entry.ts";
import type { HostEffect } from "../core/pair/contract/contract.ts";

type Sent = Extract<HostEffect, { readonly kind: "send-switch" }>;

export class LanBatching<Input extends { readonly kind: string }> {
  readonly #isBusy: () => boolean;
  readonly #send: (effect: Sent) => void;
  readonly #isNative: boolean;
  readonly #inputs: Input[] = [];
  readonly #receipts: Sent[] = [];
  #isOverdue = false;

  /**
   * @param isBusy whether the guest is running a batch or the disk is flushing
   * @param isNative the guest does its own group commit, and serves other requests during a flush
   */
  constructor(isBusy: () => boolean, send: (effect: Sent) => void, isNative = false) {
    this.#isNative = isNative;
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
    const isDue = this.#isOverdue || this.#isNative || !this.#isBusy();
    this.#isOverdue = false;
    return isDue ? this.#inputs.splice(0) : [];
  }

  /** A receipt for client data waits to share a packet with the reply, like TCP's delayed ACK. */
  send(effect: Sent): void {
    const { frame } = effect;
    const mayWait = frame.kind === "rack" && this.#expectsReply(frame.session);
    this.#receipts.push(effect);
    if (!mayWait) this.#sendAll();
  }

  /** A native guest's second receipt without a reply means an upload, which needs its window. */
  #expectsReply(session: SessionId): boolean {
    if (!this.#isNative) return this.#isBusy();
    return !this.#receipts.some(({ frame }) => frame.kind === "rack" && frame.session === session);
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

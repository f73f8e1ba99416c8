/**
 * Batches a host's traffic with its switches. Frames wait until the next tick at most, and keep
 * their order, except that a native guest's replies overtake its receipts. A late receipt only makes
 * the switch keep the request for longer.
 */
import type { Position, SessionId } from "../core/machine/entry.ts";
import type { HostEffect } from "../core/pair/contract/contract.ts";
import { CLIENT_WINDOW } from "../core/switch/contract.ts";
import type { StreamPlace } from "../core/switch/frames.ts";

type Sent = Extract<HostEffect, { readonly kind: "send-switch" }>;

/** A client that has sent this much would soon wait for its receipt. */
const UPLOAD_BYTES = CLIENT_WINDOW / 8;

export class LanBatching<Input extends { readonly kind: string }> {
  readonly #isBusy: () => boolean;
  readonly #send: (effect: Sent) => void;
  readonly #isNative: boolean;
  readonly #inputs: Input[] = [];
  readonly #receipts: Sent[] = [];
  /** A native guest's latest receipt of each session, and the position of the first that waits. */
  readonly #merged = new Map<SessionId, { readonly effect: Sent; readonly from: Position }>();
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
    if (this.#isNative && frame.kind === "rack") this.#merge(effect, frame);
    else if (this.#isNative && frame.kind === "data" && frame.what === "data") this.#send(effect);
    else {
      this.#receipts.push(effect);
      if (frame.kind !== "rack" || !this.#isBusy()) this.#sendAll();
    }
  }

  /** Receipts are cumulative, so a session's latest one stands for all before it. */
  #merge(effect: Sent, { session, position }: StreamPlace): void {
    const from = this.#merged.get(session)?.from ?? position;
    this.#merged.set(session, { effect, from });
    if (position - from >= UPLOAD_BYTES) this.#sendAll();
  }

  tick(): void {
    this.#isOverdue = true;
    this.#sendAll();
  }

  #sendAll(): void {
    for (const { effect } of this.#merged.values()) this.#send(effect);
    this.#merged.clear();
    for (const effect of this.#receipts) this.#send(effect);
    this.#receipts.length = 0;
  }
}

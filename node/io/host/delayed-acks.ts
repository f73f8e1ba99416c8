/**
 * In lockstep the standby acknowledges a request three times: when it has received the log entry,
 * executed it (both `logged`), and stored its writes. The reply to a write needs the last, so the
 * first two wait to share its packet. Frames keep their order.
 */
import type { HostEffect } from "../../core/pair/contract/contract.ts";

export class DelayedAcks {
  readonly #perform: (effect: HostEffect) => void;
  readonly #held: HostEffect[] = [];

  constructor(perform: (effect: HostEffect) => void) {
    this.#perform = perform;
  }

  perform(effect: HostEffect): void {
    if (effect.kind === "send-peer" && effect.frame.body.kind === "logged") {
      this.#held.push(effect);
      return;
    }
    if (effect.kind === "send-peer" || effect.kind === "close-path") this.flush();
    this.#perform(effect);
  }

  /** Due when the host is idle, and at each tick in case its disk or guest hangs. */
  flush(): void {
    for (const effect of this.#held) this.#perform(effect);
    this.#held.length = 0;
  }
}

/** Wraps a host's core, and sends its block checksums to the harness that attached last. */

import type { VolumeShape } from "../../core/machine/entry.ts";
import type { HostEffect, HostEvent } from "../../core/pair/contract/contract.ts";
import { ChecksumFeed, type ChecksumReport } from "../../core/pair/host/checksum-feed.ts";
import type { HostCore } from "../../core/pair/host/host.ts";
import type { HostPeek } from "../../core/pair/host/peek.ts";

/** Each report costs a message. A host that dies leaves this much of its writing unreported. */
const REPORT_EVERY_MS = 100;

export class ReportingCore implements HostCore {
  readonly #core: HostCore;
  readonly #feed: ChecksumFeed;
  #send: ((report: ChecksumReport) => void) | null = null;

  constructor(core: HostCore, volumes: readonly VolumeShape[]) {
    this.#core = core;
    this.#feed = new ChecksumFeed(core.peek(), volumes, REPORT_EVERY_MS);
  }

  sendTo(send: (report: ChecksumReport) => void): void {
    this.#send = send;
    this.#feed.restart();
  }

  step(event: HostEvent): readonly HostEffect[] {
    const effects = this.#core.step(event);
    if (this.#send === null) return effects;
    const report = this.#feed.observe(event, effects);
    // The step's own effects, such as a reply to a client, go first.
    if (report !== null) setImmediate(this.#send, report);
    return effects;
  }

  peek(): HostPeek {
    return this.#core.peek();
  }
}

/**
 * Measures a live cluster's downtime with `PING`, which reads and changes no key. It takes the
 * clients' path through a switch and the guest, and its reply waits behind their unfinished writes.
 * It is slow while all is well, because each ping wakes every process on that path.
 */

import type { SystemSession } from "../../../harness/rig/connection.ts";

/** Enough to keep the rate on a long link, without piling requests on a VM that hangs. */
const PENDING_MAX = 16;
/** How long the probe stays quick after the last sign of trouble. */
const QUICK_FOR_MS = 1_000;

export interface PingOptions {
  readonly slowMs: number;
  readonly quickMs: number;
  readonly connect: () => SystemSession;
  /** While the switch is down, the probe does not redial it. */
  readonly isSwitchUp: () => boolean;
  /** @param periodMs the pause after this ping, within which a failure would go unnoticed */
  readonly onReply: (periodMs: number, latencyMs: number) => void;
}

export class PingProbe {
  readonly #options: PingOptions;
  #session: SystemSession | null = null;
  #timer: NodeJS.Timeout | undefined;
  #periodMs = 0;
  #pending = 0;
  #repliedAt = performance.now();
  #quickUntil = 0;
  #isStopped = false;

  constructor(options: PingOptions) {
    this.#options = options;
    this.#setPeriod(options.quickMs);
  }

  /** Changes to the quick pace. Resolves when the first ping at that pace has ended. */
  async quicken(): Promise<void> {
    this.#quickUntil = performance.now() + QUICK_FOR_MS;
    if (this.#isStopped || this.#periodMs === this.#options.quickMs) return;
    this.#setPeriod(this.#options.quickMs);
    await this.#ping();
  }

  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
    this.#session?.close();
  }

  #setPeriod(periodMs: number): void {
    if (periodMs === this.#periodMs) return;
    this.#periodMs = periodMs;
    clearInterval(this.#timer);
    this.#timer = setInterval(() => this.#tick(), periodMs);
  }

  #tick(): void {
    const { slowMs, quickMs } = this.#options;
    const now = performance.now();
    const isOverdue = this.#pending > 0 && now - this.#repliedAt > slowMs + quickMs;
    if (isOverdue || this.#session?.isOpen() !== true) this.#quickUntil = now + QUICK_FOR_MS;
    this.#setPeriod(now < this.#quickUntil ? quickMs : slowMs);
    void this.#ping();
  }

  async #ping(): Promise<void> {
    const { connect, isSwitchUp, onReply } = this.#options;
    if (!isSwitchUp()) {
      this.#session?.close();
      this.#session = null;
      return;
    }
    this.#session ??= connect();
    const session = this.#session;
    if (!session.isOpen() || this.#pending >= PENDING_MAX) return;
    const periodMs = this.#periodMs;
    const sentAt = performance.now();
    this.#pending += 1;
    const isOk = await new Promise<boolean>((resolve) => {
      session.invoke("ping", [], ({ kind }) => resolve(kind === "ok"));
    });
    this.#pending -= 1;
    if (!isOk) return this.quicken();
    this.#repliedAt = performance.now();
    onReply(periodMs, this.#repliedAt - sentAt);
  }
}

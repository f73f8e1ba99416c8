/**
 * Measures the application's downtime with the write of the user's request file. Each write stays
 * in the user's data, so the rate is low unless a failure is expected or under way.
 * docs/reference/cluster.md has the periods.
 */

import { median } from "../../../../harness/check/shared/stats.ts";
import type { Ending, SystemSession } from "../../../../harness/rig/connection.ts";
import { hideSecrets } from "../../../../harness/support/secrets.ts";
import { BACK_OFF, type Pace, QUICK_FOR_MS } from "./pace.ts";
import type { PingReply } from "./ping-probe.ts";

const LATENCIES_KEPT = 5;

export interface WriteOptions {
  /** Each call sends the write once. */
  readonly session: Pick<SystemSession, "invoke" | "close">;
  readonly pace: Pick<Pace, "quickMs" | "slowMs">;
  /** Returns the function that learns how that write ended. */
  readonly onSent?: () => (kind: Ending["kind"]) => void;
  readonly onAcknowledged: (reply: PingReply) => void;
  readonly onFailed?: () => void;
}

interface Write {
  readonly sentAt: number;
  outcome: "pending" | "acknowledged" | "failed";
}

export class WriteProbe {
  /** Why the last write to end has failed. Undefined if it was acknowledged. */
  error: string | undefined;
  readonly #options: WriteOptions;
  #timer: NodeJS.Timeout | undefined;
  #periodMs = 0;
  #last: Write | null = null;
  #latenciesMs: readonly number[] = [];
  /** Null until the application has started. */
  #acknowledgedAt: number | null = null;
  #quickUntil = 0;
  #isStopped = false;

  constructor(options: WriteOptions) {
    this.#options = options;
    void this.#tick();
  }

  /** Changes to the quick pace. Resolves when the first write at that pace has ended. */
  async quicken(): Promise<void> {
    if (this.#acknowledgedAt === null) return;
    const now = performance.now();
    const wasQuick = now < this.#quickUntil;
    this.#quickUntil = now + QUICK_FOR_MS;
    if (!wasQuick) await this.#tick();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#options.session.close();
  }

  /** Writes overlap only at the slow pace, so that one hung request does not hide a recovery. */
  async #tick(): Promise<void> {
    if (this.#isStopped) return;
    const now = performance.now();
    const { quickMs, slowMs } = this.#options.pace;
    const last = this.#last;
    const isDue = last?.outcome !== "pending" || now - last.sentAt > slowMs - quickMs;
    this.#periodMs = isDue ? this.#periodAt(now) : quickMs;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => void this.#tick(), this.#periodMs);
    if (isDue) await this.#write(now);
  }

  #periodAt(now: number): number {
    const { quickMs, slowMs } = this.#options.pace;
    if (now < this.#quickUntil) return quickMs;
    if (this.#acknowledgedAt === null || this.error === undefined) return slowMs;
    return Math.min(slowMs, Math.max(quickMs, Math.round(BACK_OFF * (now - this.#acknowledgedAt))));
  }

  async #write(sentAt: number): Promise<void> {
    const previous = this.#last;
    const write: Write = { sentAt, outcome: "pending" };
    this.#last = write;
    const onEnded = this.#options.onSent?.();
    const ending = await new Promise<Ending>((resolve) =>
      this.#options.session.invoke("touch", [], resolve),
    );
    if (this.#isStopped) return;
    onEnded?.(ending.kind);
    write.outcome = ending.kind === "ok" ? "acknowledged" : "failed";
    if (ending.kind === "ok") this.#acknowledge(write, previous);
    // A write that times out after a later one was acknowledged belongs to no gap.
    else if (sentAt > (this.#acknowledgedAt ?? 0) || write === this.#last) this.#fail(ending.error);
  }

  #acknowledge({ sentAt }: Write, previous: Write | null): void {
    const now = performance.now();
    const latencyMs = now - sentAt;
    const isAfterFailure = previous !== null && previous.outcome !== "acknowledged";
    const spacingMs = isAfterFailure ? sentAt - previous.sentAt : 0;
    // A write that took longer than that was waiting for the application.
    const hasWaited = latencyMs > spacingMs + (median(this.#latenciesMs) ?? latencyMs);
    this.#latenciesMs = [...this.#latenciesMs, latencyMs].slice(-LATENCIES_KEPT);
    this.#acknowledgedAt = now;
    this.error = undefined;
    // A write waits for the previous one, but never for longer than the slow period.
    const periodMs = this.#periodMs + Math.round(median(this.#latenciesMs) ?? 0);
    this.#options.onAcknowledged({
      periodMs: Math.min(periodMs, this.#options.pace.slowMs),
      lateMs: hasWaited ? 0 : Math.ceil(spacingMs),
      latencyMs,
    });
  }

  #fail(error: string): void {
    const isFirst = this.error === undefined;
    this.error = hideSecrets(error);
    this.#options.onFailed?.();
    if (isFirst) void this.quicken();
  }
}

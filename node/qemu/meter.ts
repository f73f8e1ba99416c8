/** Sums up what a serving VM's checkpoints cost, and reports that in events. */
import type { DiskAction } from "../checkpoint/pieces.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import type { Report } from "../native/supervisor.ts";

/** The shortest period of the events. It grows with the uptime, which bounds the log. */
const PERIOD_MS = 250;

class Period {
  readonly from = performance.now();
  count = 0;
  pauseUs = 0;
  longestPauseUs = 0;
  bytes = 0;
  clockBehindMs = 0;
  flushes = 0;
  writes = 0;
}

export interface CheckpointCost {
  readonly pauseMs: number;
  readonly bytes: number;
  readonly disk: readonly DiskAction[];
  /** How far the guest's wall clock was behind at the end of the pause. */
  readonly clockBehindMs: number;
}

export class CheckpointMeter {
  readonly #report: Report;
  readonly #since = performance.now();
  #period = new Period();

  constructor(report: Report) {
    this.#report = report;
  }

  add(cost: CheckpointCost): void {
    const period = this.#period;
    const pauseUs = Math.round(cost.pauseMs * 1_000);
    period.count += 1;
    period.pauseUs += pauseUs;
    period.longestPauseUs = Math.max(period.longestPauseUs, pauseUs);
    period.bytes += cost.bytes;
    period.clockBehindMs = Math.max(period.clockBehindMs, Math.round(cost.clockBehindMs));
    for (const { kind } of cost.disk) period[kind === "flush" ? "flushes" : "writes"] += 1;
    const { from, flushes, writes, ...sums } = period;
    const spanMs = performance.now() - from;
    if (spanMs < Math.max(PERIOD_MS, (from - this.#since) / 20)) return;
    const spanUs = Math.round(spanMs * 1_000);
    this.#report("guest-io", { spanUs, flushes, bytes: writes * BLOCK_SIZE });
    this.#report("checkpoints", { spanUs, ...sums });
    this.#period = new Period();
  }
}

/** Joins the application's writes to the incidents of its VM: their downtime, and their read-back. */
import type { WriteFigures } from "../../../../harness/record/incidents.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import type { ApplicationStatus } from "../control/control.ts";
import { WriteCheck, type WriteCheckSetting } from "../writes/write-check.ts";
import { EMULATED_WRITE_PACE, WRITE_PACE } from "./pace.ts";
import type { Cause, IncidentTracker } from "./tracker.ts";
import { WriteProbe } from "./write-probe.ts";

interface ApplicationOptions {
  readonly requests: WriteCheckSetting;
  readonly tracker: IncidentTracker;
  readonly now: () => Micros;
  readonly onFigures: (startedAt: string, figures: WriteFigures) => void;
  readonly onAcknowledged: (latencyMs: number) => void;
}

export class ApplicationWatch {
  readonly #tracker: IncidentTracker;
  readonly #check: WriteCheck;
  readonly #probe: WriteProbe;
  #causedAt: Micros = Number.NEGATIVE_INFINITY;
  #active: string | null | undefined;

  constructor({ requests, tracker, now, onFigures, onAcknowledged }: ApplicationOptions) {
    this.#tracker = tracker;
    this.#check = new WriteCheck(requests, {
      onFigures,
      onHiddenOutage: () => tracker.wasUnwatched(requests.clock.now()),
    });
    this.#probe = new WriteProbe({
      session: this.#check.dial(),
      pace: requests.isEmulated ? EMULATED_WRITE_PACE : WRITE_PACE,
      onSent: () => {
        const end = tracker.writeLog.sent(now());
        return (kind) => end(now(), kind);
      },
      onFailed: () => tracker.writeFailed(),
      onAcknowledged: ({ periodMs, lateMs, latencyMs }) => {
        tracker.acknowledged(now(), periodMs, lateMs);
        onAcknowledged(latencyMs);
      },
    });
  }

  status(): Pick<ApplicationStatus, "writes" | "error" | "readBack"> {
    const { error } = this.#probe;
    const readBack = this.#check.status();
    return { writes: this.#tracker.writes(), ...(error !== undefined && { error }), readBack };
  }

  /**
   * Call it after each observation of the tracker.
   * @param causes oldest first
   * @param active the host that serves the VM
   */
  observe(causes: readonly Cause[], active: string | null | undefined, isChanging: boolean): void {
    const causedAt = causes.at(-1)?.at ?? this.#causedAt;
    const hasChanged = causedAt > this.#causedAt || active !== this.#active;
    this.#causedAt = Math.max(causedAt, this.#causedAt);
    this.#active = active;
    this.#check.follow(this.#tracker.openedAt());
    if (hasChanged || this.#tracker.writes() === "not-serving") this.#check.disturb();
    else if (isChanging) this.#check.makeWay();
  }

  /** The time in which a slow read may hold up the probes is no outage, like that of an audit. */
  excuseSlowRead(from: Micros, to: Micros): void {
    if (this.#check.isSlow()) this.#tracker.excuse(from, to);
  }

  /** As that of `WriteProbe`. */
  quicken(): Promise<void> {
    this.#check.makeWay();
    return this.#probe.quicken();
  }

  stop(): void {
    this.#check.makeWay();
    this.#probe.stop();
  }
}

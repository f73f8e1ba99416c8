/**
 * Repeats a sweep's points in the simulator with slower disks, where the flush time is unknown, and
 * with faster ones where those might turn a no. It does nothing for any other sweep.
 */
import { askedRtt, type Sweep } from "../../../reports/limits/sweep.ts";
import type { Sites } from "../../plan/sites.ts";
import { curveOf } from "./decision/curve.ts";
import { atFlush, flushRangeOf, nextFlush } from "./decision/flush-condition.ts";
import { saveSweep } from "./folder.ts";
import type { SweepRun } from "./point-runner.ts";
import { Sweeper } from "./sweeper.ts";
import type { TimeLimit } from "./time-limit.ts";

/** The most flush times that are simulated to confirm a condition. */
const TRIES_MAX = 3;
/** The slower disks' part of a level's time. */
const TIME_SHARE = 1 / 3;

export class SlowerDisks {
  readonly #sweep: Sweep;
  readonly #run: SweepRun;
  readonly #clock: TimeLimit;
  /** Null if there is nothing to simulate. */
  readonly #slowMs: number | null;

  constructor(sweep: Sweep, run: SweepRun, clock: TimeLimit) {
    this.#sweep = sweep;
    this.#run = run;
    this.#clock = clock;
    const isSimulated = sweep.basis?.source === "simulated";
    this.#slowMs = isSimulated ? (flushRangeOf(sweep)?.[1] ?? null) : null;
  }

  /** The part of a level's time to keep for `addPlanned`. */
  get share(): number {
    return this.#slowMs === null ? 0 : TIME_SHARE;
  }

  /** Measures the point with the slowest disks, and then with those that just get a yes. */
  async addPlanned(level: number, sites: Sites, label: string, share: number): Promise<void> {
    if (this.#slowMs === null) return;
    await this.#sweeperAt(this.#slowMs).addPlanned(level, sites, label, share / 2);
    const { objectives } = this.#run.settings.method;
    for (let tried = 0; tried < TRIES_MAX && this.#clock.hasTimeForPoint(); tried += 1) {
      const next = nextFlush({ sweep: this.#sweep, level, objectives });
      if (next === null) return;
      await this.#sweeperAt(next.flushMs).addPlanned(level, sites, label, share / TRIES_MAX);
      if (next.isAtBound && this.#isYes(level, next.flushMs)) return;
    }
  }

  /** A range has a limit at both ends. One distance needs the reach of a yes, or the limit of a no. */
  levelsToSearch(end: "fast" | "slow"): readonly number[] {
    const { levels, basis } = this.#sweep;
    const slowMs = this.#slowMs;
    if (slowMs === null || askedRtt(this.#sweep) === null) return levels;
    return levels.filter((level) =>
      end === "slow" ? this.#isYes(level, slowMs) : !this.#isYes(level, basis?.flushMs[0] ?? 0),
    );
  }

  async search(): Promise<void> {
    if (this.#slowMs === null) return;
    await this.#sweeperAt(this.#slowMs).search(this.levelsToSearch("slow"));
  }

  #isYes(level: number, flushMs: number): boolean {
    const { objectives } = this.#run.settings.method;
    return curveOf(atFlush(this.#sweep, flushMs), level, objectives).decision?.answer === "yes";
  }

  /** Its points go into the sweep's `flushRuns`. */
  #sweeperAt(flushMs: number): Sweeper {
    const sweep = this.#sweep;
    const { settings, origin, folder } = this.#run;
    const view = atFlush(sweep, flushMs);
    const run: SweepRun = {
      ...this.#run,
      origin: { ...origin, bed: "sim" },
      settings: { ...settings, method: { ...settings.method, basis: view.basis } },
      slowerFlushMs: flushMs,
    };
    return new Sweeper(view, run, this.#clock, () => {
      const { measurements, stretchMeasurements } = view;
      const others = (sweep.flushRuns ?? []).filter((other) => other.flushMs !== flushMs);
      sweep.flushRuns = [...others, { flushMs, measurements, stretchMeasurements }];
      saveSweep(folder, sweep);
    });
  }
}

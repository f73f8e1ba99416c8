/** Keeps recent readings of this machine, so that an alert can tell whether it explains a stall. */
import { mean } from "simple-statistics";
import { usesRealSites } from "../../../../harness/record/beds.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import type { Rig } from "../../../../harness/rig/rig.ts";
import { type MachineWatch, watchMachine } from "../../../../harness/support/machine.ts";
import { noiseIn } from "../../../../harness/support/starvation.ts";

const PERIOD_MS = 1_000;
/** Longer than an alert is shown. */
const PERIODS_KEPT = 60;

interface Period {
  readonly endedAt: Micros;
  readonly noise: readonly string[];
}

export class MachineLog {
  readonly #rig: Pick<Rig, "bed" | "now">;
  readonly #startWatch: () => MachineWatch;
  readonly #timer = setInterval(() => this.endPeriod(), PERIOD_MS).unref();
  #periods: readonly Period[] = [];
  #watch: MachineWatch;

  constructor(rig: Pick<Rig, "bed" | "now">, startWatch: () => MachineWatch = watchMachine) {
    this.#rig = rig;
    this.#startWatch = startWatch;
    this.#watch = startWatch();
  }

  endPeriod(): void {
    const { cores, idleCores, stealShare, latesMs } = this.#watch.stop();
    this.#watch = this.#startWatch();
    // A period has too few timers for a percentile, and this process's own work delays some.
    const noise = noiseIn({ cores, idleCores, stolen: stealShare, lateMs: mean([...latesMs]) });
    this.#periods = [...this.#periods, { endedAt: this.#rig.now(), noise }].slice(-PERIODS_KEPT);
  }

  /**
   * The evidence that the hosts' machine was busy up to this time; null until its period has ended.
   * A stall is reported at its end, so the period before counts too. Hosts at the user's own sites
   * run on machines that are not sampled.
   */
  noiseBefore(at: Micros): readonly string[] | null {
    if (usesRealSites(this.#rig.bed)) return [];
    const index = this.#periods.findIndex(({ endedAt }) => endedAt >= at);
    if (index < 0) return null;
    const periods = this.#periods.slice(Math.max(0, index - 1), index + 1);
    return periods.find(({ noise }) => noise.length > 0)?.noise ?? [];
  }

  close(): void {
    clearInterval(this.#timer);
    this.#watch.stop();
  }
}

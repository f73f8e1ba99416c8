/** Runs a divergence meter for each VM of a pair of real processes. */

import type { ControlChecksums } from "../../../node/wire/control.ts";
import type { RealBed } from "../../bed/local/real-bed.ts";
import type { DivergenceSample } from "../../record/divergence.ts";
import { DivergenceMeter } from "../divergence/meter.ts";

/** Reports drive the sampling. This only catches the last change before a quiet period. */
const FLUSH_EVERY_MS = 250;

type Listener = (vm: string, sample: DivergenceSample) => void;

export class RealDivergence {
  readonly #bed: RealBed;
  readonly #meters = new Map<string, DivergenceMeter>();
  readonly #latest = new Map<string, DivergenceSample>();
  readonly #listeners: Listener[] = [];

  constructor(bed: RealBed) {
    this.#bed = bed;
  }

  /** Calls `listener` with the latest sample of each VM, and then with every new one. */
  follow(listener: Listener): void {
    this.#listeners.push(listener);
    for (const [vm, sample] of this.#latest) listener(vm, sample);
  }

  take(host: string, { vm, report }: ControlChecksums): void {
    const meter = this.#meters.get(vm) ?? this.#startMeter(vm);
    meter.take(host, report, this.#bed.now());
  }

  #startMeter(vm: string): DivergenceMeter {
    const bed = this.#bed;
    const { hosts, others = [] } = bed.plan.topology;
    const meter = new DivergenceMeter([...hosts, ...others], (sample) => {
      this.#latest.set(vm, sample);
      for (const listener of this.#listeners) listener(vm, sample);
    });
    const timer = setInterval(() => meter.sampleIfDue(bed.now()), FLUSH_EVERY_MS).unref();
    bed.closeAtEnd(() => clearInterval(timer));
    this.#meters.set(vm, meter);
    return meter;
  }
}

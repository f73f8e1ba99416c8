/** Adds up an incident's losses of redundancy as a run does, in constant memory. */
import { type Failure, startOfLoss } from "../../../../harness/check/recovery/redundancy.ts";
import type { Incident } from "../../../../harness/record/incidents.ts";
import type { Micros } from "../../../../harness/record/types.ts";

export class LossTally {
  #isRedundant = true;
  /** The last change, or the start of the incident. */
  #since: Micros;
  #lostUs = 0;
  #count = 0;

  constructor(from: Micros) {
    this.#since = from;
  }

  take(reportedAt: Micros, isRedundant: boolean, failures: readonly Failure[]): void {
    if (isRedundant === this.#isRedundant) return;
    // The reports of two hosts can arrive out of order.
    const at = Math.max(reportedAt, this.#since);
    if (isRedundant) this.#lostUs += at - this.#since;
    else this.#count += 1;
    this.#since = isRedundant ? at : startOfLoss(at, this.#since, failures);
    this.#isRedundant = isRedundant;
  }

  figures(): Pick<Incident, "redundantMs" | "redundancyLosses"> {
    const redundantMs = this.#isRedundant ? this.#lostUs / 1_000 : null;
    return { redundantMs, redundancyLosses: this.#count };
  }
}

/**
 * Finds the faults that another step replaces: those that stop applying when that step is injected
 * or healed. A replaced fault loses its evidence. It counts as observed only if it applies again
 * before its own heal, and takes effect then.
 */
import type { Micros } from "../../../harness/record/types.ts";
import type { ActiveFault, Proof } from "../../faults/fault.ts";
import { nameOfStep, type PlanStep } from "../../plan/steps.ts";

interface Step {
  readonly number: number;
  readonly step: PlanStep;
  readonly active: ActiveFault;
}

interface Replacement {
  readonly by: Step;
  readonly at: Micros;
  /** When the fault applied again; null if it has not. */
  readonly until: Micros | null;
}

export class Replacements {
  readonly #latest = new WeakMap<Step, Replacement>();

  /**
   * Call it before an injection or a heal, and the returned function after.
   * @param open the faults that are due to last beyond it
   */
  watch(open: readonly Step[]): (by: Step, at: Micros) => void {
    const replaced = open.filter(({ active }) => active.isReplaced?.() === true);
    for (const { active } of replaced) active.resetProof?.();
    return (by, at) => {
      for (const fault of open) {
        const isReplaced = fault.active.isReplaced?.() === true;
        if (isReplaced === replaced.includes(fault)) continue;
        const known = this.#latest.get(fault);
        if (isReplaced) this.#latest.set(fault, { by, at, until: null });
        else if (known !== undefined) this.#latest.set(fault, { ...known, until: at });
      }
    };
  }

  proofOf(fault: Step): Proof {
    const proof = fault.active.proof();
    const replacement = this.#latest.get(fault);
    if (replacement === undefined) return proof;
    const { by, at, until } = replacement;
    const replacedBy = by.number;
    const other = `step ${by.number} (${nameOfStep(by.step)})`;
    // The kill itself has happened, whenever the host returns.
    if (fault.active.leavesDown !== undefined) {
      const why = `${proof.why}, and ${other} restarted it after ${ms(at - fault.active.at)}`;
      return { ...proof, why, replacedBy };
    }
    if (until !== null) {
      const why = `${other} replaced it for ${ms(until - at)}, and then ${proof.why}`;
      return { ...proof, why, replacedBy };
    }
    const why = `${other} replaced it after ${ms(at - fault.active.at)}, so it does not count as observed. Let one end before the other starts`;
    return { hasBitten: false, why, replacedBy };
  }
}

function ms(span: Micros): string {
  return `${Math.round(span / 1_000)} ms`;
}

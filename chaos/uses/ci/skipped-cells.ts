/**
 * Decides which cells of a compose file's table are skipped, and why. A cell is one fault on one
 * service. Some faults apply only to some services, which often only the running stack shows.
 */

import { usesDisks } from "../../../harness/record/cells.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import type { Spare } from "../../../harness/rig/definition.ts";
import type { SkippedScenario } from "../../../reports/ci/summary.ts";
import { type CellPlan, columnOf } from "../../plan/cells.ts";

export type Skip = Omit<SkippedScenario, "scenario">;

/** Null unless the error says that the service has no volume, or that it cannot get a disk here. */
export function skipOfError(error: VerdictDocument["broken"] | undefined): Skip | null {
  if (error?.code === "NO_VOLUME") return { why: error.message, isInapplicable: true };
  if (error?.code !== "NO_VOLUME_DISK") return null;
  const [advice = ""] = error.hint.split("\n");
  return { why: `${error.message}. ${advice.replace(/\.$/, "")}` };
}

/** What the earlier cells of a table have shown about its services. */
export class KnownServices {
  readonly #jobs = new Set<string>();
  readonly #withoutVolume = new Set<string>();
  /** The services that another service has called. Null until a run has recorded its calls. */
  #called: Set<string> | null = null;

  learn({ system }: VerdictDocument, stack: Spare["parked"]): void {
    for (const name of stack?.finished ?? []) this.#jobs.add(name);
    for (const name of stack?.withoutVolume ?? []) this.#withoutVolume.add(name);
    if (system?.calls === undefined) return;
    this.#called ??= new Set();
    for (const { from, to } of system.calls) if (!/^clients-[ab]$/.test(from)) this.#called.add(to);
  }

  /** The service turned out to complete during the start, so no fault can hit it. */
  skipOfJob({ target }: CellPlan): Skip | null {
    if (!this.#jobs.has(target)) return null;
    return { why: `${target} completes before any fault`, isInapplicable: true };
  }

  /** @param isNamed the user asked for this very cell */
  skipOf(cell: CellPlan, isNamed: boolean): Skip | null {
    const { target, fault } = cell;
    const job = this.skipOfJob(cell);
    if (job !== null) return job;
    if (usesDisks(fault) && this.#withoutVolume.has(target))
      return { why: `${target} has no volume`, isInapplicable: true };
    if (columnOf(fault)?.needsCallers === true && !isNamed && this.#called?.has(target) === false)
      return { why: `no other service calls ${target}`, isInapplicable: true };
    return null;
  }
}

/**
 * Recognizes the runs that belong to a service table. That table tests a user's compose file with
 * each fault on each service. One cell is a run of the scenario `<fault>/<service>`, such as
 * `crash/db`.
 */
import { usesServices } from "./beds.ts";
import { COLUMN_TRAITS } from "./fault-index.ts";

/** The name of a column. */
export type CellFault = string;

/** The table's columns. */
export const CELL_FAULTS: readonly CellFault[] = [...COLUMN_TRAITS.keys()];
/** The columns whose cells take seconds, and can all share one running stack. */
export const QUICK_FAULTS = CELL_FAULTS.filter((name) => COLUMN_TRAITS.get(name)?.isQuick);
/** The other columns. */
export const SLOW_FAULTS = CELL_FAULTS.filter((name) => !QUICK_FAULTS.includes(name));

/** The row of `reboot`, which hits every service. No service may have this name. */
export const ALL_SERVICES = "all";

/** Its cells put the service's volumes on simulated disks, and so each needs a stack of its own. */
export function usesDisks(fault: CellFault | undefined): boolean {
  return COLUMN_TRAITS.get(fault ?? "")?.usesDisks === true;
}

export interface Cell {
  readonly fault: CellFault;
  /** The service, in the letters that a scenario's name may have. */
  readonly row: string;
}

export function cellOf({ scenario, bed }: { scenario: string; bed: string }): Cell | null {
  const [first, row, ...rest] = scenario.split("/");
  const fault = CELL_FAULTS.find((fault) => fault === first);
  return fault && row && rest.length === 0 && usesServices(bed) ? { fault, row } : null;
}

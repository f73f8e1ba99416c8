/**
 * Recognizes the runs that belong to a service table. That table tests a user's compose file with
 * each fault on each service. One cell is a run of the scenario `<fault>/<service>`, such as
 * `crash/db`.
 */
import { usesServices } from "./beds.ts";

/** The columns whose cells take seconds, and can all share one running stack. */
export const QUICK_FAULTS = ["restart", "crash", "freeze", "cut", "delay"] as const;
/** The other columns. */
export const SLOW_FAULTS = ["replace", "reboot", "power", "full"] as const;
/** The table's columns. */
export const CELL_FAULTS = [...QUICK_FAULTS, ...SLOW_FAULTS] as const;
export type CellFault = (typeof CELL_FAULTS)[number];

/** The row of `reboot`, which hits every service. No service may have this name. */
export const ALL_SERVICES = "all";

/** Its cells put the service's volumes on simulated disks, and so each needs a stack of its own. */
export function usesDisks(fault: CellFault | undefined): boolean {
  return fault === "power" || fault === "full";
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

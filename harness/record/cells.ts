/**
 * Recognizes the runs that belong to a service table. That table tests a user's compose file with
 * each fault on each service. One cell is a run of the scenario `<fault>/<service>`, such as
 * `crash/db`.
 */
import { usesServices } from "./beds.ts";

/** The table's columns. */
export const CELL_FAULTS = ["restart", "crash", "freeze", "cut", "delay"] as const;
export type CellFault = (typeof CELL_FAULTS)[number];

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

/**
 * Opens a test bed, the environment that runs the system under test, by name. This covers `local`
 * (child processes), `compose` (Faultline's containers) and `ssh` (the user's own sites). Each is
 * imported when first used. The names and traits of all beds are in record/beds.ts, because records
 * and reports need them too.
 */
import type { BedName } from "../record/beds.ts";
import type { BedSetup, RealBed } from "./local/real-bed.ts";

export type RealBedName = Exclude<BedName, "sim" | "containers">;

export const REAL_BEDS: Readonly<Record<RealBedName, (setup: BedSetup) => Promise<RealBed>>> = {
  local: async (setup) => (await import("./local/open.ts")).openLocalBed(setup),
  compose: async (setup) => (await import("./compose/open.ts")).openComposeBed(setup),
  ssh: async (setup) => (await import("./ssh/open.ts")).openSshBed(setup),
};

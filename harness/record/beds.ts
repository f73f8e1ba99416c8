/**
 * The test beds and their traits. A bed is the environment of a run: local processes, the simulator
 * or containers. Other code asks for a trait and never compares a bed's name.
 */

export const BEDS = ["local", "sim", "compose", "containers"] as const;
export type BedName = (typeof BEDS)[number];

interface Traits {
  readonly clock: "real" | "virtual";
  readonly processes: "children" | "objects" | "containers" | "services";
}

const TRAITS: Readonly<Record<string, Traits>> = {
  local: { clock: "real", processes: "children" },
  sim: { clock: "virtual", processes: "objects" },
  compose: { clock: "real", processes: "containers" },
  containers: { clock: "real", processes: "services" },
} satisfies Record<BedName, Traits>;

/** Time is virtual: a run is exact, repeats from its seed, and can share the machine. */
export function isSimulated(bed: string | undefined): boolean {
  return TRAITS[bed ?? ""]?.clock === "virtual";
}

/** The harness runs in a controller container, and Docker owns the processes. */
export function usesContainers(bed: string | undefined): boolean {
  return TRAITS[bed ?? ""]?.processes === "containers";
}

/** The nodes are child processes of this harness. */
export function usesChildProcesses(bed: string): boolean {
  return TRAITS[bed]?.processes === "children";
}

/** The nodes are the services of a compose file, and the harness runs on this machine. */
export function usesServices(bed: string): boolean {
  return TRAITS[bed]?.processes === "services";
}

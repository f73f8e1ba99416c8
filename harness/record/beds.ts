/**
 * The test beds and their traits. A bed is the environment of a run: local processes, the simulator,
 * containers or the user's own sites. Other code asks for a trait and never compares a bed's name.
 */

export const BEDS = ["local", "sim", "compose", "containers", "ssh"] as const;
export type BedName = (typeof BEDS)[number];

interface Traits {
  readonly clock: "real" | "virtual";
  readonly processes: "children" | "objects" | "containers" | "services" | "sites";
}

const TRAITS: Readonly<Record<string, Traits>> = {
  local: { clock: "real", processes: "children" },
  sim: { clock: "virtual", processes: "objects" },
  compose: { clock: "real", processes: "containers" },
  containers: { clock: "real", processes: "services" },
  ssh: { clock: "real", processes: "sites" },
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

/** The nodes run on the user's own machines, and the distance between them is real. */
export function usesRealSites(bed: string | undefined): boolean {
  return TRAITS[bed ?? ""]?.processes === "sites";
}

/** The nodes are the services of a compose file, and the harness runs on this machine. */
export function usesServices(bed: string): boolean {
  return TRAITS[bed]?.processes === "services";
}

import * as v from "valibot";
import type { Micros } from "../../harness/record/types.ts";
import type { Rig } from "../../harness/rig/rig.ts";

/** Whether healing a disk fault power-cycles the host. */
export const restartEntry = v.optional(v.boolean());
export const RESTART_FLAG = {
  flag: "--restart",
  help: "healing power-cycles the host",
  negated: "healing leaves the host running",
} as const;

/** Kills the processes, and drops their unflushed writes wherever the rig can. */
export function powerOff(processes: readonly string[], rig: Rig): Promise<Micros> {
  return rig.cutPower?.(...processes) ?? rig.kill(...processes);
}

/**
 * Power-cycles the host, which exposes what its disk really holds. Starts the host if it is down.
 * @param comeBack the result of `returnOf`
 */
export async function powerCycle(
  host: string,
  rig: Rig,
  comeBack: () => Promise<void>,
): Promise<void> {
  await powerOff([host], rig);
  await comeBack();
}

import * as v from "valibot";
import type { Rig } from "../../harness/rig/rig.ts";

/** Whether healing a disk fault power-cycles the host. */
export const restartEntry = v.optional(v.boolean());

/**
 * The host loses its power and has it again: what its disk really holds shows then. One that is dead is started.
 *
 * @param comeBack as of `returnOf`
 */
export async function powerCycle(
  host: string,
  rig: Rig,
  comeBack: () => Promise<void>,
): Promise<void> {
  await rig.kill(host);
  await comeBack();
}

/** The systems that Faultline can test. */
import { HarnessError } from "../errors.ts";
import { BEDS, type BedName } from "../record/beds.ts";
import type { StartContext, SystemDefinition } from "../rig/definition.ts";
import type { ClusterSpec, Rig } from "../rig/rig.ts";
import { pair } from "./pair/definition.ts";
import { pool } from "./pool/definition.ts";

export const SYSTEMS: readonly SystemDefinition[] = [pair, pool];

/** @throws HarnessError BAD_SCENARIO for an unknown name */
export function systemOf({ system = pair.name }: Pick<ClusterSpec, "system">): SystemDefinition {
  const found = SYSTEMS.find(({ name }) => name === system);
  if (found !== undefined) return found;
  const names = SYSTEMS.map(({ name }) => name).join(", ");
  throw new HarnessError("BAD_SCENARIO", `there is no system "${system}": use ${names}`, {
    hint: "faultline list describes the systems.",
  });
}

export function bedsOf({ start }: SystemDefinition): BedName[] {
  return BEDS.filter((bed) => bed in start);
}

/** In bed `compose` this must run in the controller container. */
export async function startSystem(
  bed: BedName,
  spec: ClusterSpec,
  context: StartContext,
): Promise<Rig> {
  const system = systemOf(spec);
  const start = system.start[bed];
  if (start !== undefined) return start(spec, context);
  throw new HarnessError("BAD_SCENARIO", `${system.name} does not run in bed ${bed}`, {
    hint: `Use bed ${bedsOf(system).join(" or ")}.`,
  });
}

import { builtFile } from "../../harness/package-paths.ts";
import type { BedName } from "../plan/choices.ts";
import type { StartBed } from "../run/run.ts";
import type { Place } from "./types.ts";

/** A host in place of the built one runs the same guest. */
const GUEST = "node/guests/kv.wasm";

/** A bed is loaded when a run starts in it. */
export function bedStarter(
  bed: BedName,
  {
    env,
    hostCommand: host,
  }: Pick<Place, "env"> & { readonly hostCommand?: readonly string[] | undefined },
): StartBed {
  switch (bed) {
    case "local":
      return async (spec, { runDir, scenario, onProgress, signal }) => {
        const { startLocal } = await import("../../harness/local/start-local.ts");
        const commands = host === undefined ? {} : { commands: { host }, guest: builtFile(GUEST) };
        return startLocal(spec, { runDir, scenario, env, onProgress, signal, ...commands });
      };
    case "compose":
      // Only inside the controller container: chaos/compose takes the run there.
      return async (spec, options) => {
        const { startCompose } = await import("../../harness/compose/start-compose.ts");
        return startCompose(spec, { ...options, env });
      };
    case "sim":
      return async (spec, { runDir, scenario, plan }) => {
        const { startSim } = await import("../../harness/sim/start-sim.ts");
        const { probePeriodMs } = plan.workload;
        return startSim(spec, { runDir: runDir === "" ? null : runDir, scenario, probePeriodMs });
      };
    default:
      return unreachable(bed);
  }
}

function unreachable(value: never): never {
  throw new TypeError(`no such bed: ${JSON.stringify(value)}`);
}

import { defineFault, span } from "./fault.ts";
import { killProcesses, returnOf } from "./process-end.ts";
import { ANY_HOST, itsTarget, resolveAnyHost, targetSchema } from "./target.ts";

/** Power loss of one host, which then restarts on its existing disk. */
export const restartHost = defineFault({
  name: "restart-host",
  summary: "kills a host, which loses unflushed data; healing restarts it",
  effect: {
    local: "as `kill-host`, then a new process starts on the same disk",
    sim: "the same",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: {
    on: targetSchema,
    /** How long the host stays down. */
    forMs: span,
  },
  targets: ANY_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const heal = returnOf(target, rig);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal, proof };
  },
});

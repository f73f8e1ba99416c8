import { defineFault } from "./fault.ts";
import { killForGood, killProcesses } from "./process-end.ts";
import { ANY_HOST, itsTarget, resolveAnyHost, targetSchema } from "./target.ts";

/**
 * Power loss of one host: its process gets SIGKILL and its disk loses unflushed writes. The host
 * stays down.
 */
export const killHost = defineFault({
  name: "kill-host",
  summary: "kills a host, which loses unflushed data and stays down",
  effect: {
    local: "SIGKILL. The host models its own disk cache, so writes still in it are lost",
    sim: "the host stops, possibly mid-step. Its disk keeps flushed sectors and a random subset of the others",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: { on: targetSchema },
  targets: ANY_HOST,
  impairs: itsTarget,
  disrupts: "stops",
  async inject({ on }, rig) {
    const target = resolveAnyHost(on, rig);
    const { at, proof } = await killProcesses([target], rig);
    killForGood(target, rig);
    return { target, at, leavesDown: target, heal: () => Promise.resolve(), proof };
  },
});

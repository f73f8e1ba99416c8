/** Runs the processes of a cluster as children of the harness. */
import { spawnChild } from "../process/child.ts";
import { isStopped } from "../process/is-stopped.ts";
import { standStill } from "../process/stand-still.ts";
import type { Supervisor } from "../process/supervisor.ts";
import type { ClusterNumber } from "./cluster-number.ts";
import { listeningIn } from "./leftovers.ts";

export function localSupervisor(
  number: ClusterNumber,
  env: Readonly<Record<string, string | undefined>>,
): Supervisor {
  return {
    bed: "local",
    spawn: (launch) => spawnChild({ ...launch, env: { ...launch.env, ...env }, stdout: "pipe" }),
    pause: (child, onBegin) => standStill(child, { env, onBegin }),
    isPaused: ({ pid }) => isStopped(pid),
    async release() {
      await number.release();
      return listeningIn(number.plan.number).map((endpoint) => `port ${endpoint}`);
    },
  };
}

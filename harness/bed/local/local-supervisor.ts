/** Runs the processes of a cluster as children of the harness. */

import { spawnChild } from "../process/child.ts";
import { pause } from "../process/deadline.ts";
import { isStopped } from "../process/is-stopped.ts";
import { standStill } from "../process/stand-still.ts";
import type { Supervisor } from "../process/supervisor.ts";
import type { ClusterNumber } from "./cluster-number.ts";
import { listeningIn } from "./leftovers.ts";

const RELEASE_MS = 3_000;
const POLL_MS = 10;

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
      // The kernel ends a native guest's processes just after their host.
      const end = performance.now() + RELEASE_MS;
      const { address, port } = number.plan.reservation;
      const isBusy = (): boolean =>
        listeningIn(number.plan.number).some((endpoint) => endpoint !== `${address}:${port}`);
      while (isBusy() && performance.now() < end) await pause(POLL_MS);
      await number.release();
      return listeningIn(number.plan.number).map((endpoint) => `port ${endpoint}`);
    },
  };
}

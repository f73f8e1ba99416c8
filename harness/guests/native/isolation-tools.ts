/** Checks what a guest with `data` needs besides the mount tools, by trying it. */
import { spawnSync } from "node:child_process";
import { mounterHere, withSystemFolders } from "../../bed/process/mount-tools.ts";
import type { StartContext } from "../../rig/definition.ts";
import { HarnessError } from "../../support/errors.ts";

const NO_IP = 100;
const NO_OVERLAY = 101;
const TRIAL = `command -v ip || exit ${NO_IP}
  ip link set lo up
  mount -t tmpfs tmpfs /dev/shm
  cd /dev/shm
  mkdir lower upper work
  mount -t overlay -o lowerdir=lower,upperdir=upper,workdir=work,volatile overlay lower ||
    exit ${NO_OVERLAY}`;

/** @throws HarnessError SERVER_NOT_FOUND, which names what is missing and how to get it */
export function requireIsolationTools(env: StartContext["env"]): void {
  const user = mounterHere() === "loop" ? [] : ["--map-root-user"];
  const { status } = spawnSync("unshare", [...user, "--mount", "--net", "sh", "-ec", TRIAL], {
    env: { PATH: withSystemFolders(env["PATH"]) },
    stdio: "ignore",
    timeout: 10_000,
  });
  const missing = (what: string, hint: string): HarnessError =>
    new HarnessError("SERVER_NOT_FOUND", `missing for a guest with data: ${what}`, { hint });
  if (status === NO_IP) throw missing("ip", "Run sudo apt install iproute2.");
  if (status === NO_OVERLAY)
    throw missing("overlay mounts of Linux 5.11 or newer", "Run sudo modprobe overlay.");
  if (status !== 0)
    throw missing("network namespaces", "Run sudo sysctl user.max_net_namespaces=10000.");
}

/** Docker's rule for starting a container again by itself. */

/** The exit status that Docker records for a container that was running when its machine went down. */
const POWER_LOSS = 255;

/** @param policy as in a compose file or in `docker inspect`, where it may be empty */
export function restartsAfter(policy: string, status: number): boolean {
  if (policy === "" || policy === "no") return false;
  return status !== 0 || !policy.startsWith("on-failure");
}

/** Docker then starts all such containers at once. It knows nothing of `depends_on`. */
export function startsAfterReboot(policy: string): boolean {
  return restartsAfter(policy, POWER_LOSS);
}

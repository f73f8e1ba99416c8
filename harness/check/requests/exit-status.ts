/**
 * The `status` of a reply to a request file's `EXEC`. Exit status 0 is a 200. Any other lies above
 * the statuses of HTTP, so it counts as a failure, and as "absent" only if it is like the reply for
 * a write that was never made.
 */
const SUCCESS = 200;
const FAILURE_BASE = 1_000;

export function statusOfExit(exitStatus: number): number {
  return exitStatus === 0 ? SUCCESS : FAILURE_BASE + exitStatus;
}

/** Undefined unless it is the status of a command that has failed. */
export function failedExitOf(status: number | null): number | undefined {
  return status !== null && status > FAILURE_BASE ? status - FAILURE_BASE : undefined;
}

/** Such as `status 404` or `exit status 1`. */
export function describeStatus(status: number | null): string {
  const exitStatus = failedExitOf(status);
  return exitStatus === undefined ? `status ${status}` : `exit status ${exitStatus}`;
}

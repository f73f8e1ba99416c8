/** The remedy for each code with which the scripts of a compose guest end a boot. */

const REPORT = "If it happens again, report it with the guest's log.";

const HINTS: Readonly<Record<string, (member: string) => string>> = {
  "member-exited": (member) =>
    `Fix the error in the last lines of ${member}. If a later start would succeed, give it a restart policy.`,
  "member-unhealthy": (member) =>
    `Fix the health check of ${member}. If it only needs longer on the mirrored disk, raise its start_period or retries.`,
  "member-left-down": (member) =>
    `Give ${member} \`restart: unless-stopped\`. In a live cluster, \`docker compose down\` and \`up\` start it again.`,
  storage: () =>
    "The members' files could not be laid out on the mirror. Check that it has space, that each bound path exists, and that the engine's kernel has overlayfs.",
  "vm-disks": () =>
    "Free space on the Docker engine (`docker system df`), then run `docker compose down` and `up`.",
  vm: () => `The VM failed before its members started. Raise --option memoryMB. ${REPORT}`,
  supervisor: () =>
    `A step of Faultline's supervisor failed. Check the free memory and disk space of the Docker engine. ${REPORT}`,
};

export function hintOf(code: string, member: string): string {
  return HINTS[code]?.(member) ?? REPORT;
}

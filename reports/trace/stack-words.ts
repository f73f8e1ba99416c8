/**
 * Names faults in reports. A stack, the running services of a user's compose file, has no hosts.
 * Its reports therefore say "crash" for `crash-host`, as its table of services and faults does.
 */

const FAULTS: ReadonlyMap<string, string> = new Map([
  ["stop-host", "restart"],
  ["restart-host", "kill and restart"],
  ["kill-host", "kill"],
  ["crash-host", "crash"],
  ["replace-host", "replacement"],
  ["cut-power", "power loss"],
  ["break-disk", "full disk"],
  ["pause-host", "freeze"],
  ["isolate-host", "isolation"],
  ["blackhole-link", "cut"],
  ["delay-link", "delay"],
]);

/** Such as `crash of db`, or `crash-host of a` for any other system. */
export function faultLabel(fault: string, target: string, isStack: boolean): string {
  return `${(isStack ? FAULTS.get(fault) : undefined) ?? fault} of ${target}`;
}

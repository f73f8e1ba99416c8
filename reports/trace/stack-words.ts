/**
 * Names faults in reports. A stack, the running services of a user's compose file, has no hosts.
 * Its reports therefore say "crash" for `crash-host`, as its table of services and faults does.
 */
import { FAULT_WORDS } from "../../harness/record/fault-index.ts";

/** Such as `crash of db`, or `crash-host of a` for any other system. */
export function faultLabel(fault: string, target: string, isStack: boolean): string {
  return `${(isStack ? FAULT_WORDS.get(fault)?.noun : undefined) ?? fault} of ${target}`;
}

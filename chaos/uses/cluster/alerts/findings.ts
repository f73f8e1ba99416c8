/** The alerts about what the probes and the controller find, and what they cannot check. */

import type { ClusterAlert, ClusterStatus, VmStatus } from "../control/control.ts";

type Unchecked = NonNullable<VmStatus["unchecked"]>;

const UNCHECKED: Readonly<Record<Unchecked, { readonly why: string; readonly hint: string }>> = {
  "no-ping": {
    why: "it has not answered an empty connection, so a hang would go unnoticed",
    hint: "It may have hung already. If it serves, give it a ping: name its protocol, as in `--option client=http://vm:8080`. For another protocol, set `ping` and `ready` in a program's guest file, or measure a compose service through its application, with `init --workload`.",
  },
  "no-login": {
    why: "without a valid password, it replies alike while it loads and while it serves",
    hint: "Give the ping a password: set REDISCLI_AUTH, and start the cluster again.",
  },
};

export function uncheckedAlerts({ vms = [] }: ClusterStatus): readonly ClusterAlert[] {
  const reason = vms.find(({ unchecked }) => unchecked !== undefined)?.unchecked;
  if (reason === undefined) return [];
  const { why, hint } = UNCHECKED[reason];
  const names = vms.filter(({ unchecked }) => unchecked === reason).map(({ vm }) => vm);
  const details = names.map((vm) => `${vm} is not checked: ${why}`);
  return [{ code: "not-checked", details, hint }];
}

/** @param cure the hint that undoes the known faults and exits; null if there are none */
export function applicationAlerts(
  { application, incidents = [] }: ClusterStatus,
  cure: string | null,
): readonly ClusterAlert[] {
  if (application?.writes !== "not-serving") return [];
  const detail = `the application acknowledges no write (${application.error ?? "no reply"})`;
  const hint = cure ?? "Read the application's log. It may not have reconnected to the guest.";
  const open = incidents.findLast(({ state }) => state === "open");
  const isAtLostSite = open?.waits?.some((wait) => wait.for === "site") === true;
  const site = isAtLostSite ? [`it is at the lost site ${application.site}`] : [];
  return [{ code: "no-writes", details: [detail, ...site], hint }];
}

/** @param failure why the incidents could not be saved; null if they were */
export function storeAlerts(failure: string | null): readonly ClusterAlert[] {
  const hint = "Free some space, or repair the folder. The save is repeated every second.";
  return failure === null ? [] : [{ code: "incidents-not-saved", details: [failure], hint }];
}

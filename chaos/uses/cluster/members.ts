/** The members of a compose guest in a live cluster, as its active host reports them. */

import { type DrStatus, RECOVERY_HOST, RECOVERY_SOURCE } from "../../../harness/record/dr.ts";
import { type EventSource, eventFold } from "../../../harness/record/event-fold.ts";
import { isEvent } from "../../../harness/record/events.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import type { ClusterAlert, ClusterStatus, MemberStatus, VmStatus } from "./control/control.ts";

const TROUBLE: readonly MemberStatus["state"][] = ["unhealthy", "restarting", "exited"];
const HINT =
  "Read its lines in `docker compose logs host-a host-b`. A member that has exited starts again at the guest's next boot.";

/** Stands for both hosts at Level 3, where the members keep their state through a takeover. */
const IN_VM = "vm";

/** A compose guest is its cluster's only VM. */
const membersByHost = eventFold(
  () => new Map<string, Map<string, MemberStatus>>(),
  (hosts, event) => {
    if (isEvent(event, "guest") && event.isCheckpointed === true)
      hosts.set(IN_VM, hosts.get(IN_VM) ?? new Map<string, MemberStatus>());
    if (event.what === "guest-mounted") hosts.delete(event.source);
    if (!isEvent(event, "guest-member") || event.state === "listening") return hosts;
    const { member: name, state, status } = event;
    const source = hosts.has(IN_VM) ? IN_VM : event.source;
    const members = hosts.get(source) ?? new Map<string, MemberStatus>();
    const isRecreated = state === "recreated" || members.get(name)?.isRecreated === true;
    members.set(name, {
      name,
      state: state === "started" ? "running" : state === "recreated" ? "waiting" : state,
      ...(status !== undefined && { exitStatus: status }),
      ...(isRecreated && { isRecreated }),
    });
    return hosts.set(source, members);
  },
);

export function withMembers(
  vm: VmStatus,
  rig: EventSource,
  dr?: Pick<DrStatus, "active">,
): VmStatus {
  const hosts = membersByHost(rig);
  const latest = [...hosts.values()].at(-1);
  if (latest === undefined || latest.size === 0) return vm;
  const active = dr === undefined ? vm.active : (dr.active?.host ?? null);
  const source = active === RECOVERY_HOST ? RECOVERY_SOURCE : `host ${active}`;
  const running = active === null ? undefined : (hosts.get(IN_VM) ?? hosts.get(source));
  const stopped = [...latest.keys()].map((name): MemberStatus => ({ name, state: "stopped" }));
  return { ...vm, members: running === undefined ? stopped : [...running.values()] };
}

function membersIn({ vms = [] }: Pick<ClusterStatus, "vms">): readonly MemberStatus[] {
  return vms.flatMap(({ members = [] }) => members);
}

function describe({ name, state, exitStatus, isRecreated }: MemberStatus): string {
  const exit = exitStatus === undefined ? "" : ` (status ${exitStatus})`;
  return `${name} ${state}${exit}${isRecreated ? " with a new writable layer" : ""}`;
}

/** The row in `status`, and the card in the console. */
export function memberFacts(status: Pick<ClusterStatus, "vms">): readonly Fact[] {
  const members = membersIn(status);
  if (members.length === 0) return [];
  const up = members.filter(({ state }) => ["running", "healthy", "completed"].includes(state));
  const tone = up.length === members.length ? "pass" : "fail";
  return [
    {
      label: "members",
      value: `${up.length} of ${members.length} up`,
      detail: members.map(describe).join(", "),
      tone,
    },
  ];
}

export function memberAlerts(status: Pick<ClusterStatus, "vms">): readonly ClusterAlert[] {
  const details = membersIn(status)
    .filter(({ state }) => TROUBLE.includes(state))
    .map(describe);
  return details.length === 0 ? [] : [{ code: "member-down", details, hint: HINT }];
}

/** The members of a compose guest in a live cluster, as its active host reports them. */

import { isUp, type Member, MemberStates } from "../../../harness/check/native/member-states.ts";
import { counted } from "../../../harness/check/shared/wording.ts";
import { type DrStatus, RECOVERY_HOST, RECOVERY_SOURCE } from "../../../harness/record/dr.ts";
import { type EventSource, eventFold } from "../../../harness/record/event-fold.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Fact } from "../../../reports/model/fact.ts";
import type { ClusterAlert, ClusterStatus, MemberStatus, VmStatus } from "./control/control.ts";

const HINT =
  "Read its lines in `docker compose logs host-a host-b`. A member that has exited starts again at the guest's next boot.";

/** A compose guest is its cluster's only VM. */
const statesOf = eventFold(
  () => new MemberStates(),
  (states, event) => states.take(event),
);

function statusOf(member: Member, now: Micros): MemberStatus {
  const { name, state, status, exits, isRecreated } = member;
  const hasEnded = state === "restarting" || state === "exited";
  return {
    name,
    state: state === "started" ? "running" : state,
    isUp: isUp(member, now),
    ...(exits > 0 && { exits }),
    ...(hasEnded && status !== undefined && { exitStatus: status }),
    ...(isRecreated === true && { isRecreated }),
  };
}

export function withMembers(
  vm: VmStatus,
  rig: EventSource & { now(): Micros },
  dr?: Pick<DrStatus, "active">,
): VmStatus {
  const states = statesOf(rig);
  if (states.latest.length === 0) return vm;
  const active = dr === undefined ? vm.active : (dr.active?.host ?? null);
  const source = active === RECOVERY_HOST ? RECOVERY_SOURCE : `host ${active}`;
  const running = active === null ? [] : states.on(source);
  const members =
    running.length > 0
      ? running.map((member) => statusOf(member, rig.now()))
      : states.latest.map(({ name }): MemberStatus => ({ name, state: "stopped", isUp: false }));
  return { ...vm, members };
}

function membersIn({ vms = [] }: Pick<ClusterStatus, "vms">): readonly MemberStatus[] {
  return vms.flatMap(({ members = [] }) => members);
}

/** Between two exits, a member that keeps restarting runs. */
function isFailing({ state, isUp, exits = 0 }: MemberStatus): boolean {
  return !isUp && (exits > 0 || state === "unhealthy" || state === "left-down");
}

function describe({ name, state, isUp, exits = 0, exitStatus, isRecreated }: MemberStatus): string {
  const isStarting = !isUp && (state === "running" || state === "healthy");
  const details = [
    exitStatus !== undefined && `status ${exitStatus}`,
    isStarting && exits === 0 && "starting",
    (isStarting ? exits > 0 : exits > 1) && counted(exits, "exit"),
  ].filter((detail) => detail !== false);
  const more = details.length === 0 ? "" : ` (${details.join(", ")})`;
  return `${name} ${state}${more}${isRecreated ? " with a new writable layer" : ""}`;
}

/** The row in `status`, and the card in the console. */
export function memberFacts(status: Pick<ClusterStatus, "vms">): readonly Fact[] {
  const members = membersIn(status);
  if (members.length === 0) return [];
  const up = members.filter((member) => member.isUp);
  const isDown = members.some((member) => isFailing(member) || member.state === "stopped");
  const tone = up.length === members.length ? "pass" : isDown ? "fail" : "unknown";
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
  const details = membersIn(status).filter(isFailing).map(describe);
  return details.length === 0 ? [] : [{ code: "member-down", details, hint: HINT }];
}

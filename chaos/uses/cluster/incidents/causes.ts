/** Lists what may explain an incident: faults, exits, and frozen or unreachable processes. */

import { eventFold } from "../../../../harness/record/event-fold.ts";
import { isEvent } from "../../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../../harness/record/types.ts";
import type { RealRig } from "../../../../harness/rig/rig.ts";
import { onlySlows } from "../../../faults/registry.ts";
import type { ClusterStatus } from "../control/control.ts";
import type { Cause } from "./tracker.ts";

const SITE_MOVES: readonly string[] = ["dr-failover", "dr-failback"];
const MOVES: readonly string[] = ["migrate", "switch-over", "drain", "resolve", ...SITE_MOVES];

interface Command extends Cause {
  readonly op: string;
  readonly host: string;
}

/** A forced promotion follows a disaster, so it is no planned move. */
function siteMoveAfter(event: RunEvent, move: Command): Command {
  if (isEvent(event, "dr-role") && event.role === "active" && event.isForced)
    return { ...move, isMove: false };
  const isSettled =
    isEvent(event, "operator") && event.op === move.op && event.state !== "accepted";
  const isLost = isEvent(event, "exit") && event.process === move.host;
  return isSettled || isLost ? { ...move, isActive: false } : move;
}

const foldOf = eventFold(
  () => ({
    exits: new Map<string, Micros>(),
    frozen: new Map<string, Micros>(),
    unreachable: new Map<string, Micros>(),
    commands: new Map<string, Command>(),
  }),
  (state, event) => {
    const { at } = event;
    // Hosts replay their old events to a controller that has restarted.
    if (at < 0) return state;
    if (isEvent(event, "exit") && !event.expected) state.exits.set(event.process, at);
    if (isEvent(event, "frozen")) state.frozen.set(event.process, at);
    if (isEvent(event, "thawed")) state.frozen.delete(event.process);
    if (isEvent(event, "unreachable"))
      state.unreachable.set(event.process, at - 1_000 * (event.silentMs ?? 0));
    if (isEvent(event, "reachable")) state.unreachable.delete(event.process);
    if (isEvent(event, "operator") && event.state === "accepted")
      state.commands.set(event.vm ?? "", {
        op: event.op,
        host: event.source.split(" ")[1] ?? "",
        label: `${event.op} command`,
        at,
        // The guest serves until the other site has caught up, so the downtime may come much later.
        isActive: SITE_MOVES.includes(event.op),
        isMove: MOVES.includes(event.op),
      });
    for (const [vm, command] of state.commands)
      if (SITE_MOVES.includes(command.op)) state.commands.set(vm, siteMoveAfter(event, command));
    if (isEvent(event, "guest-power") && event.state !== "on") {
      const label = event.state === "off" ? "power-off of the guest" : "reboot of the guest";
      const host = event.source.split(" ")[1] ?? "";
      state.commands.set(event.vm ?? "", {
        op: event.what,
        host,
        label,
        at,
        isActive: false,
        isMove: true,
      });
    }
    return state;
  },
);

/** Oldest first. An operator's command counts too, since a planned move also costs downtime. */
export function causesOf(vm: string, { faults }: ClusterStatus, rig: RealRig): readonly Cause[] {
  const { exits, frozen, unreachable, commands } = foldOf(rig);
  const command = commands.get(vm);
  return [
    ...faults.map(({ fault, target, at, state }) => ({
      label: `${fault} of ${target}`,
      at,
      isActive: state === "active",
      onlySlows: onlySlows({ fault }),
    })),
    ...[...exits].map(([name, at]) => ({
      label: `exit of ${name}`,
      at,
      isActive: !rig.alive(name),
    })),
    ...[...frozen].map(([name, at]) => ({ label: `freeze of ${name}`, at, isActive: true })),
    ...[...unreachable].map(([name, at]) => ({
      label: `loss of contact with ${name}`,
      at,
      isActive: true,
    })),
    ...(command === undefined ? [] : [command]),
  ].sort((left, right) => left.at - right.at);
}

/** The processes that are paused, although no fault has paused them. */
export function frozenIn({
  paused = [],
  unpowered = [],
  faults,
}: ClusterStatus): readonly string[] {
  const targets = faults
    .filter(({ fault, state }) => fault === "pause-host" && state === "active")
    .flatMap(({ target }) => target.split(/[ ,]+/));
  return paused.filter((name) => !unpowered.includes(name) && !targets.includes(name));
}

/** Records each freeze and its end as an event, so that alerts and reports know of it. */
export function reportFreezes(now: readonly string[], rig: RealRig): void {
  const before = [...foldOf(rig).frozen.keys()];
  for (const process of now) if (!before.includes(process)) rig.report("frozen", { process });
  for (const process of before) if (!now.includes(process)) rig.report("thawed", { process });
}

/** Does the same for the processes that are unreachable. */
export function reportUnreachable({ unreachable = [] }: ClusterStatus, rig: RealRig): void {
  const before = [...foldOf(rig).unreachable.keys()];
  const now = unreachable.map(({ name }) => name);
  for (const { name, silentMs } of unreachable)
    if (!before.includes(name)) rig.report("unreachable", { process: name, silentMs });
  for (const process of before) if (!now.includes(process)) rig.report("reachable", { process });
}

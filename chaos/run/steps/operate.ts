/**
 * Runs a plan's operator steps, such as `drain` or `resolve`. `commandHost` sends the command
 * through the rig (the harness's handle on the cluster) and returns it in the shape of a fault. Its
 * proof says whether the command took effect (`hasBitten`).
 */

import { ASKED } from "../../../harness/check/pair/choices.ts";
import type { DrSiteName } from "../../../harness/record/dr.ts";
import { eventsAfter } from "../../../harness/record/event-fold.ts";
import { eventsNamed, type StoredEvent } from "../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../harness/record/types.ts";
import { has, type OperatorCommand, type Rig, type RigWith } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { eachVm, onVm, vmOfView } from "../../../harness/vm/vm-view.ts";
import type { DrCommand } from "../../../node/core/dr/contract/messages.ts";
import type { ActiveFault, Proof } from "../../faults/fault.ts";
import { isRandomRun } from "../../faults/overlaps.ts";
import { resolvePromoted } from "../../faults/site-faults.ts";
import { resolveHost } from "../../faults/target.ts";
import { checkVmTarget, scopeOfCommand } from "../../faults/vm-target.ts";
import type { OperatorStep } from "../../plan/steps.ts";

/**
 * Sends a command to host `on`. It took effect if the host completes it or a host exits meanwhile.
 * @throws HarnessError BAD_SCENARIO for an unknown target or a dead host
 */
export async function commandHost(step: OperatorStep, rig: Rig): Promise<ActiveFault> {
  if (!has(rig, "pair")) return unsupported(step.operator);
  checkVmTarget(scopeOfCommand(step.operator), step.vm, rig.topology);
  if (step.operator === "dr-failover" || step.operator === "dr-failback")
    return promote(
      { op: step.operator, force: step.force ?? false, damaged: step.damaged },
      step.on,
      rig,
    );
  const named = onVm(rig, step.vm);
  const target = resolveHost(step.on, named);
  return eachVm(named).length > 1
    ? commandEachVm(step, target, named)
    : commandVm(step, target, named);
}

/** A command such as `drain` that names no VM goes to every VM that uses the host. */
async function commandEachVm(
  step: OperatorStep,
  target: string,
  rig: RigWith<"pair">,
): Promise<ActiveFault> {
  const at = rig.now();
  const given: { readonly vm: string | undefined; readonly command: ActiveFault }[] = [];
  for (const view of eachVm(rig)) {
    const own = view.hosts().find(({ host }) => host === target);
    // An unprotected VM is never drained. Its own host gets the command, so the VM can block it.
    if (own?.derived === "unprotected" && (!own.runs || step.operator === "undrain")) continue;
    given.push({ vm: vmOfView(view), command: await commandVm(step, target, view) });
  }
  return {
    target,
    at,
    isSettled: () => given.every(({ command }) => command.isSettled?.()),
    heal: () => Promise.resolve(),
    proof() {
      const open = given.filter(({ command }) => !command.proof().hasBitten);
      const done = `${step.operator} of ${target} is done for ${given.length - open.length} of ${given.length} VMs`;
      const reasons = open.map(({ vm, command }) => `${vm}: ${command.proof().why}`);
      return { hasBitten: open.length === 0, why: [done, ...reasons].join("; ") };
    },
  };
}

async function commandVm(
  step: OperatorStep,
  target: string,
  rig: RigWith<"pair">,
): Promise<ActiveFault> {
  const command = commandOf(step, rig);
  if (command.op === "resolve")
    rig.report(ASKED, { op: command.op, on: target, keep: command.keep });
  const hasRejoined = command.op === "undrain" && !isRandomRun(rig) && hasDrainLapsed(target, rig);
  const at = await rig.operator(target, command);
  const answer = (): Answer | undefined => lastAnswer(step.operator, { target, at }, rig);
  return {
    target,
    at,
    isSettled: () => isAnswer(answer()) || isCutShort({ target, at }, answer(), rig),
    heal: () => Promise.resolve(),
    proof: () => {
      const last = answer();
      if (hasRejoined && isAnswer(last))
        return { hasBitten: true, why: `the drain of ${target} had ended with its restart` };
      const said = proofOf(step.operator, target, last);
      if (said.hasBitten || !isCutShort({ target, at }, last, rig)) return said;
      return { hasBitten: true, why: `a host exited during ${step.operator}; ${said.why}` };
    },
  };
}

/** The host was drained and has restarted since. It keeps a drain only in memory. */
function hasDrainLapsed(host: string, rig: Rig): boolean {
  const last = eventsNamed(rig.events(), "operator").findLast(
    ({ source, op, state }) =>
      source === `host ${host}` && state === "done" && (op === "drain" || op === "undrain"),
  );
  if (last?.op !== "drain") return false;
  return eventsNamed(rig.events(), "exit").some(
    ({ process, at }) => process === host && at >= last.at,
  );
}

function unsupported(operator: string): never {
  throw new HarnessError("BAD_SCENARIO", `this system does not support ${operator}`, {
    hint: "Compare the step with docs/reference/scenarios.md.",
  });
}

/** Narrows a long command, such as `protect`, to its start: it has succeeded once accepted. */
export function untilAccepted(given: ActiveFault, step: OperatorStep, rig: Rig): ActiveFault {
  const answer = (): Answer | undefined => lastAnswer(step.operator, given, onVm(rig, step.vm));
  const isAccepted = (): boolean => answer()?.state === "accepted";
  return {
    ...given,
    isSettled: () => isAccepted() || (given.isSettled?.() ?? true),
    proof: () => (isAccepted() ? { ...given.proof(), hasBitten: true } : given.proof()),
  };
}

type Answer = StoredEvent<"operator">;
type Sent = Pick<ActiveFault, "target" | "at">;

function isAnswer(last: Answer | undefined): boolean {
  return last?.state === "done" || last?.state === "refused";
}

/** A host exited after the command was accepted, so it cannot complete. */
function isCutShort({ target, at }: Sent, last: Answer | undefined, rig: Rig): boolean {
  const until = isAnswer(last) ? (last?.at ?? 0) : Number.POSITIVE_INFINITY;
  const events = rig.events().filter((event) => event.at >= at);
  const isTaken = eventsNamed(events, "operator").some((event) => {
    return event.source === `host ${target}` && event.state === "accepted" && event.at <= until;
  });
  const ends = eventsNamed(events, "exit");
  return isTaken && ends.some((end) => begunAt(end, events) <= until);
}

/** Uses the time of the kill, since the peer may react before the harness sees the exit. */
function begunAt(end: StoredEvent<"exit">, events: readonly RunEvent[]): Micros {
  const deeds = eventsNamed(events, "fault")
    .filter(({ target }) => target === end.process)
    .map(({ atInjectUs }) => Number(atInjectUs))
    .filter((deed) => deed <= end.at);
  return deeds.length === 0 ? end.at : Math.max(...deeds);
}

function commandOf({ operator, keep, damaged, level }: OperatorStep, rig: Rig): OperatorCommand {
  if (operator === "resolve") return { op: operator, keep: resolveHost(keep ?? "", rig), damaged };
  if (operator === "force-boot") return { op: operator, damaged };
  if (operator === "level") return { op: operator, level: level ?? 3 };
  if (operator === "protect") return { op: operator, level: level ?? 2 };
  if (operator === "dr-failover" || operator === "dr-failback") return unsupported(operator);
  return { op: operator };
}

function lastAnswer(op: string, { target, at }: Sent, rig: Rig): Answer | undefined {
  return eventsNamed(rig.events(), "operator").findLast(
    (event) => event.at >= at && event.source === `host ${target}` && event.op === op,
  );
}

function proofOf(op: string, target: string, last: Answer | undefined): Proof {
  if (last === undefined) return { hasBitten: false, why: `${target} did not reply to ${op}` };
  const why = `${target} replied to ${op}: ${last.state} (${last.why})`;
  return { hasBitten: last.state === "done", why };
}

/** The site that this command promotes, while that site cannot take it. Otherwise null. */
export function downSiteOf(op: string, rig: Rig): DrSiteName | null {
  if (op !== "dr-failover" && op !== "dr-failback") return null;
  const status = rig.drStatus?.();
  const site = op === "dr-failover" ? "recovery" : "primary";
  return status !== undefined && status.epoch > 0 && status.sites[site] === "down" ? site : null;
}

/** @throws HarnessError BAD_SCENARIO if the site to promote does not exist or is down */
async function promote(command: DrCommand, on: string, rig: RigWith<"pair">): Promise<ActiveFault> {
  const { op } = command;
  const site = downSiteOf(op, rig);
  if (site !== null) {
    const hint = "Run `faultline heal`, and wait until `faultline status` shows the site again.";
    throw new HarnessError("BAD_SCENARIO", `the ${site} site is down`, { hint });
  }
  const target = resolvePromoted(op, on, rig);
  const before = rig.events().at(-1);
  const at = await rig.operator(target, command);
  const outcome = (): RunEvent | undefined =>
    eventsAfter(rig.events(), before).find(
      (event) => event.what === "operator" && event.op === op && event.state !== "accepted",
    );
  const hasExited = (): boolean =>
    eventsAfter(rig.events(), before).some(
      (event) => event.what === "exit" && event.process === target,
    );
  return {
    target,
    at,
    isSettled: () => outcome() !== undefined || hasExited(),
    heal: () => Promise.resolve(),
    proof() {
      const { state, why } = outcome() ?? { state: null, why: null };
      if (state === "done") return { hasBitten: true, why: String(why) };
      if (state !== null) return { hasBitten: false, why: `refused: ${String(why)}` };
      if (hasExited()) return { hasBitten: false, why: `host ${target} exited during the move` };
      return { hasBitten: false, isInProgress: true, why: "the move is in progress" };
    },
  };
}

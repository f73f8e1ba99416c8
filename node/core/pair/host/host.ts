/**
 * The entry point of a host's core: a state machine for one VM, with no I/O, clock or randomness.
 *
 * A driver calls `createHost` once, then `step` for each event. A step handles the event, starts
 * whatever has become possible (reconcile.ts), and returns effects. The driver starts those in
 * order and awaits none of them.
 */

import { sameBoot } from "../../identity.ts";
import { invariant, unreachable } from "../../invariant.ts";
import { probeQuorumIfDue } from "../authority/pre-vote.ts";
import { onQuorumReply, serviceDown } from "../authority/quorum-replies.ts";
import { watchReplication } from "../authority/slow-peer.ts";
import type { EventOf, HostConfig, HostEffect, HostEvent } from "../contract/contract.ts";
import { machineReady, volumesRead } from "../guest/boot.ts";
import { onSwitchEvent, withdrawPassedIfDue } from "../guest/lan.ts";
import { onGuestRead, onRangeRead } from "../guest/reads.ts";
import { machineResult } from "../guest/run.ts";
import { pathDown, pathRefused, pathUp } from "../handshake/path-events.ts";
import { diskProbed } from "../health/disk-return.ts";
import { diskFailed, watchDisk } from "../health/failed-disk.ts";
import { beginVerification, continueVerification, diskChecked } from "../health/scrub.ts";
import { validate } from "../health/validation.ts";
import { watchMachine, watchStandby } from "../lockstep/hang.ts";
import { machineFrozen, machinePart } from "../lockstep/join.ts";
import { machineRestored, shadowResult } from "../lockstep/standby.ts";
import { maintainIntents } from "../mirror/mirror.ts";
import { countSilence } from "../session/paths.ts";
import { heartbeatServices, serviceOf, serviceUp } from "../session/services.ts";
import { HostState } from "../state/host-state.ts";
import { blocksRead, blocksSaved, committed } from "./durable.ts";
import { onPeerFrame } from "./incoming.ts";
import { onCommand } from "./operator.ts";
import { type HostPeek, Peek } from "./peek.ts";
import { reconcile } from "./reconcile.ts";
import { start } from "./start.ts";

export interface HostCore {
  /** @returns effects in the order in which the driver is to start them */
  step(event: HostEvent): readonly HostEffect[];
  peek(): HostPeek;
}

export function createHost(config: HostConfig): HostCore {
  const host = new HostState(config);
  const peek = new Peek(host);
  return {
    step(event) {
      const { now } = event;
      invariant(now >= host.now, "a host's clock never runs backwards");
      host.now = now;
      host.wall.read(event.wallMs, now);
      host.isMoreDue = event.isMoreDue === true;
      host.out = [];
      if (event.kind !== "wan") dispatch(host, event);
      if (!(host.isMoreDue && isQueuedInput(event))) reconcile(host);
      return host.out;
    },
    peek: () => peek,
  };
}

/** These only add to the VM's next batch, which waits for the last event of a burst anyway. */
function isQueuedInput(event: HostEvent): boolean {
  if (event.kind !== "switch-frame") return false;
  return event.frame.kind === "client" || event.frame.kind === "taken";
}

function dispatch(host: HostState, event: Exclude<HostEvent, { kind: "wan" }>): void {
  switch (event.kind) {
    case "start":
      start(host, event);
      return;
    case "tick":
      tick(host);
      return;
    case "ids":
      host.ids.push(...event.ids);
      return;
    case "path-up":
      pathUp(host, event.path, event.conn);
      return;
    case "path-down":
      pathDown(host, event.path, event.conn);
      return;
    case "path-refused":
      pathRefused(host, event.path);
      return;
    case "peer-frame":
      onPeerFrame(host, event.path, event.conn, event.frame);
      return;
    case "service-up":
    case "service-down":
    case "service-frame":
      onServiceEvent(host, event);
      return;
    case "switch-up":
    case "switch-down":
    case "switch-frame":
      onSwitchEvent(host, event);
      return;
    case "disk-done":
    case "disk-failed":
    case "disk-verify":
    case "disk-checked":
    case "disk-probed":
    case "range-read":
    case "volumes-read":
    case "blocks-read":
    case "blocks-saved":
    case "save-failed":
      onDiskEvent(host, event);
      return;
    case "operator":
      onCommand(host, event.command);
      return;
    case "inject":
    case "forget-failures":
    case "guest-read":
    case "machine-ready":
    case "machine-result":
    case "machine-frozen":
    case "machine-part":
    case "machine-restored":
      onMachineEvent(host, event);
      return;
    default:
      unreachable(event);
  }
}

type MachineEvent = Extract<
  HostEvent,
  { readonly kind: `machine-${string}` | "guest-read" | "inject" | "forget-failures" }
>;

function onMachineEvent(host: HostState, event: MachineEvent): void {
  // The shadow is the standby's running copy of the VM in lockstep.
  const { shadow } = host;
  switch (event.kind) {
    case "inject":
      if (host.vm.kind === "running") host.vm.injected.push(...event.payloads);
      return;
    case "forget-failures":
      host.eligibility.forgetFailures();
      return;
    case "guest-read":
      onGuestRead(host, event);
      return;
    case "machine-ready":
      machineReady(host, event);
      return;
    case "machine-result":
      if (shadow !== null && sameBoot(shadow.vm.vmBoot, event.vmBoot))
        shadowResult(host, shadow, event.result);
      else machineResult(host, event.vmBoot, event.result);
      return;
    case "machine-frozen":
      machineFrozen(host, event.vmBoot);
      return;
    case "machine-part":
      machinePart(host, event);
      return;
    case "machine-restored":
      machineRestored(host, event.vmBoot, event.state);
      return;
  }
}

function tick(host: HostState): void {
  const elapsed = countSilence(host);
  validate(host, elapsed);
  if (!host.isStarted) return;
  continueVerification(host);
  host.lan.tick(elapsed);
  withdrawPassedIfDue(host);
  watchDisk(host, elapsed);
  watchMachine(host, elapsed);
  watchStandby(host, elapsed);
  watchReplication(host, elapsed);
  heartbeatServices(host);
  probeQuorumIfDue(host);

  maintainIntents(host);
}

function onServiceEvent(
  host: HostState,
  event: EventOf<"service-up" | "service-down" | "service-frame">,
): void {
  const service = serviceOf(host, event.service);
  if (service === undefined) return;
  if (event.kind === "service-up") serviceUp(host, service, event.conn);
  else if (event.kind === "service-down") serviceDown(host, service, event.conn);
  else if (service.conn === event.conn) onQuorumReply(host, service, event.frame);
}

type DiskEvent = Extract<
  HostEvent,
  { readonly kind: `${"disk" | "volumes" | "blocks" | "range" | "save"}-${string}` }
>;

function onDiskEvent(host: HostState, event: DiskEvent): void {
  switch (event.kind) {
    case "disk-done":
      committed(host, event.token);
      return;
    case "disk-failed":
      diskFailed(host, event.code);
      return;
    case "disk-verify":
      beginVerification(host);
      return;
    case "disk-checked":
      diskChecked(host, event);
      return;
    case "range-read":
      onRangeRead(host, event);
      return;
    case "disk-probed":
      diskProbed(host, event.error);
      return;
    case "volumes-read":
      volumesRead(host, event);
      return;
    case "blocks-read":
      blocksRead(host, event);
      return;
    case "blocks-saved":
    case "save-failed":
      blocksSaved(host, event);
      return;
  }
}

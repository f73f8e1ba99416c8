/**
 * The host's side of the protocol with the network switches (docs/internals/protocol/switch.md). A
 * host announces the VM with `announceIfDue`, passes each frame of a switch to `onSwitchFrame`, and
 * sends the VM's output with `sendOutput`.
 *
 * A session is one client connection. Like TCP, this file numbers its bytes by position, drops
 * duplicates and retransmits what the client has not received, so that a session survives a change
 * of path or of host.
 *
 * A session's home is the switch that accepted it, and the trunk links two sites' switches. A
 * switch starts a new route, with a higher number, whenever it changes the host or its path.
 */

import { type Generation, type SwitchId, sameBoot, sameGeneration } from "../identity.ts";
import {
  LAST_POSITION,
  type MachineOutput,
  type Position,
  type SessionId,
} from "../machine/entry.ts";
import type { FromSwitch, ToSwitch } from "../switch/frames.ts";
import { homeOf } from "../switch/home.ts";
import { markCoverage, noteVm, type VmHost } from "./host.ts";
import type { Bridge } from "./lan.ts";
import { ENDED_KEPT, type Vm } from "./state.ts";

function sendSwitch(host: VmHost, id: SwitchId, frame: ToSwitch): void {
  const conn = host.lan.switches.get(id);
  if (conn !== undefined) host.out.push({ kind: "send-switch", switch: id, conn, frame });
  else sendOverBridge(host, host.lan.bridges.get(id), frame);
}

function sendOverBridge(host: VmHost, bridge: Bridge | undefined, frame: ToSwitch): void {
  if (bridge?.isOpen !== true) return;
  const { conn, link } = bridge;
  host.out.push({ kind: "send-switch", switch: bridge.switch, conn, frame, bridge: link });
}

/** Sends through the switch that last carried the session, which forwards to its home switch. */
function sendForSession(host: VmHost, vm: Vm, session: SessionId, frame: ToSwitch): void {
  const id = vm.switchOf.get(session);
  if (id !== undefined) sendSwitch(host, id, frame);
}

/** The generation under which the VM runs. */
function genOf(host: VmHost, vm: Vm): Generation | null {
  return vm.redirectGen ?? host.page.gen;
}

export function sendReceiveAck(host: VmHost, vm: Vm, session: SessionId, position: Position): void {
  const { vmBoot } = vm;
  sendForSession(host, vm, session, {
    kind: "rack",
    vm: host.config.vm,
    vmBoot,
    session,
    position,
  });
}

export function sendOutput(host: VmHost, vm: Vm, output: MachineOutput, acceptedAt: number): void {
  const gen = genOf(host, vm);
  if (gen === null) return;
  const { session, position, what, bytes } = output;
  sendForSession(host, vm, session, {
    kind: "data",
    vm: host.config.vm,
    vmBoot: vm.vmBoot,
    gen,
    session,
    position,
    what,
    bytes,
    intakeAtUs: Math.round(acceptedAt * 1_000),
  });
}

/** Announces once the boot has run, and again whenever the generation changes. */
export function announceIfDue(host: VmHost, vm: Vm): void {
  const gen = genOf(host, vm);
  // Announce after the boot has run, or at once after a takeover.
  const isBooting =
    vm.last === 0 || vm.isStarting || (vm.isBusy && !vm.isAnnounced && vm.tookOverAt === null);
  const { announcedGen: last } = vm;
  if (gen === null || isBooting || (sameGeneration(last, gen) && last?.n === gen.n)) return;
  vm.announcedGen = gen;
  for (const id of host.lan.uplinks) announceTo(host, vm, id);
  if (!vm.isAnnounced)
    noteVm(host, { what: "vm", state: "announced", boot: vm.vmBoot.id, why: "runs" });
  vm.isAnnounced = true;
}

export function announceTo(host: VmHost, vm: Vm, id: SwitchId): void {
  const gen = genOf(host, vm);
  if (gen === null) return;
  const announcement = {
    vm: host.config.vm,
    vmBoot: vm.vmBoot,
    gen,
    term: vm.term,
    host: host.config.host,
    past: host.page.history.filter(({ kind }) => kind !== "joint").map(({ id }) => id),
    routes: [...vm.routes].map(([home, route]) => ({ home, route })),
  };
  sendSwitch(host, id, { kind: "announce", announcement });
}

/** @param isLost acknowledged writes of this boot are being discarded */
export function withdraw(host: VmHost, vm: Pick<Vm, "vmBoot">, isLost: boolean): void {
  for (const id of host.lan.uplinks) {
    sendSwitch(host, id, { kind: "withdraw", vm: host.config.vm, vmBoot: vm.vmBoot, isLost });
  }
}

/** @returns whether the switch rejected the VM's current announcement */
export function onSwitchFrame(
  host: VmHost,
  vm: Vm | null,
  id: SwitchId,
  frame: FromSwitch,
): boolean {
  host.lan.received(id, frame);
  if (frame.kind === "beat") {
    const reply = { kind: "beat-ok", vm: frame.vm, sentAtMs: frame.sentAtMs } as const;
    if (frame.vm === host.config.vm) sendSwitch(host, id, reply);
    return false;
  }
  if (vm === null || frame.kind === "bridged" || !sameBoot(vm.vmBoot, frame.vmBoot)) return false;
  switch (frame.kind) {
    case "client":
      if (vm.routes.get(homeOf(frame.session)) !== frame.route) {
        markCoverage(host, "client-of-another-route");
        return false;
      }
      if (!isContiguous(vm, frame)) {
        markCoverage(host, "fin-beyond-a-gap");
        return false;
      }
      vm.switchOf.set(frame.session, id);
      if (frame.what === "reset") vm.sent.delete(frame.session);
      vm.inbox.push(frame);
      return false;
    case "taken":
      onReceipt(host, vm, frame.session, frame.position);
      return false;
    case "positions":
      onPositions(host, vm, id, frame);
      return false;
    case "ignored":
      // This rejects an older announcement, which a newer one overtook through the trunk.
      if (frame.term !== vm.term || !sameGeneration(genOf(host, vm), frame.gen)) {
        markCoverage(host, "ignored-late");
        return false;
      }
      noteVm(host, {
        what: "alert",
        code: "announcement-ignored",
        detail: `${id} follows a newer boot`,
      });
      return true;
  }
}

/**
 * Rejects a `fin` after a gap, which a broken trunk can cause. The machine detects gaps before
 * data, but its `fin` entry has no position.
 */
function isContiguous(vm: Vm, frame: ClientFrame): boolean {
  const { session, position, what, bytes } = frame;
  const to = what === "open" ? 0 : vm.contiguousTo.get(session);
  if (to === undefined || position > to) return what !== "fin";
  vm.contiguousTo.set(session, Math.max(to, position + (what === "data" ? bytes.length : 1)));
  return true;
}

type ClientFrame = Extract<FromSwitch, { readonly kind: "client" }>;
type PositionsFrame = Extract<FromSwitch, { readonly kind: "positions" }>;

/**
 * Routes a home switch's sessions through this switch, resends missing output and ends sessions
 * that it does not list (rule LAN7).
 */
function onPositions(
  host: VmHost,
  vm: Vm,
  id: SwitchId,
  { home, route, term, sessions }: PositionsFrame,
): void {
  const isBehind = route < (vm.routes.get(home) ?? 0);
  if (term !== vm.term || isBehind) {
    markCoverage(host, "positions-late");
    // The frame is late, or the switch's clock went back. Announce the current route again.
    if (isBehind) vm.announcedGen = null;
    return;
  }
  const isNewRoute = vm.routes.get(home) !== route;
  vm.routes.set(home, route);
  // The new route resends this input, and a session could end between the two copies.
  if (isNewRoute)
    vm.inbox = vm.inbox.filter((frame) => frame.what === "reset" || homeOf(frame.session) !== home);
  for (const { session, delivered, freed } of sessions) {
    if (isNewRoute) vm.contiguousTo.set(session, freed);
    vm.switchOf.set(session, id);
    onDelivered(host, vm, session, delivered);
    retransmitOutput(host, vm, session, delivered);
    const ackedInput = vm.ackedInput.get(session) ?? 0;
    if (ackedInput > freed) sendReceiveAck(host, vm, session, ackedInput);
    if ((freed > 0 || delivered > 0) && isForgotten(vm, session)) resetAtSwitch(host, vm, session);
  }
  const listed = new Set(sessions.map(({ session }) => session));
  // After a takeover only `ackedInput` knows the sessions.
  for (const session of new Set([...vm.switchOf.keys(), ...vm.ackedInput.keys()]))
    if (homeOf(session) === home && !listed.has(session)) endSession(host, vm, session, route);
}

/** The session ended so long ago that it is forgotten, and the switch missed its end. */
function isForgotten(vm: Vm, session: SessionId): boolean {
  // An inherited entry may still open it.
  return !vm.received.has(session) && vm.exec >= vm.inheritedTo;
}

function resetAtSwitch(host: VmHost, vm: Vm, session: SessionId): void {
  const empty = { bytes: new Uint8Array(0), barrier: 0, cause: 0 };
  sendOutput(host, vm, { session, position: LAST_POSITION, what: "reset", ...empty }, host.now);
  vm.switchOf.delete(session);
}

/** Recovers a receipt that only the previous active host received. */
function onDelivered(host: VmHost, vm: Vm, session: SessionId, delivered: Position): void {
  const first = vm.sent.get(session)?.[0];
  if (first === undefined || endOf(first) > delivered) return;
  onReceipt(host, vm, session, delivered);
}

/** An older receipt can arrive late through the trunk. */
function onReceipt(host: VmHost, vm: Vm, session: SessionId, position: Position): void {
  vm.receipts.set(session, Math.max(position, vm.receipts.get(session) ?? 0));
  vm.receiptsSince ??= host.now;
  freeDeliveredOutput(vm, session, position);
}

export function noteEnded(vm: Vm, ended: readonly SessionId[]): void {
  for (const session of ended) vm.ended.add(session);
  if (vm.ended.size <= ENDED_KEPT) return;
  // These sessions still have held output.
  const waiting = new Set(vm.held.map(({ session }) => session));
  // Forget confirmed ends first: a switch that missed the end would replay the session.
  for (const session of vm.ended) {
    if (vm.ended.size <= ENDED_KEPT) return;
    if (!vm.sent.has(session) && !vm.receipts.has(session) && !waiting.has(session))
      forgetSession(vm, session);
  }
  for (const session of vm.ended) {
    if (vm.ended.size <= ENDED_KEPT) return;
    if (!waiting.has(session)) forgetSession(vm, session);
  }
}

function forgetSession(vm: Vm, session: SessionId): void {
  vm.switchOf.delete(session);
  vm.sent.delete(session);
  vm.ackedInput.delete(session);
  vm.received.delete(session);
  vm.receipts.delete(session);
  vm.ended.delete(session);
  vm.contiguousTo.delete(session);
}

/** After the inherited entries have run, ends their sessions that no switch lists. */
export function endUnlisted(host: VmHost, vm: Vm): void {
  for (const session of [...vm.received.keys()]) {
    const route = vm.routes.get(homeOf(session));
    if (route !== undefined && !vm.switchOf.has(session)) endSession(host, vm, session, route);
  }
}

function endSession(host: VmHost, vm: Vm, session: SessionId, route: number): void {
  const hasEnded = vm.ended.has(session);
  forgetSession(vm, session);
  if (hasEnded) return;
  const empty = { position: 0, what: "reset", bytes: new Uint8Array(0) } as const;
  const { vmBoot } = vm;
  vm.inbox.push({ kind: "client", vm: host.config.vm, vmBoot, route, session, ...empty });
}

/** Detects retransmissions. The machine does so too, but not for sessions that have ended. */
export function isReceived(vm: Vm, frame: ClientFrame): boolean {
  return frame.what !== "reset" && endOf(frame) <= (vm.received.get(frame.session) ?? 0);
}

/** Any frame other than data takes one position. */
function endOf({ position, what, bytes }: MachineOutput | ClientFrame): number {
  return position + (what === "data" ? bytes.length : 1);
}

/** The client has everything below `position`. */
export function freeDeliveredOutput(vm: Vm, session: SessionId, position: number): void {
  const kept = vm.sent.get(session)?.filter((output) => endOf(output) > position) ?? [];
  if (kept.length === 0) vm.sent.delete(session);
  else vm.sent.set(session, kept);
}

/** Resends output that the client has not received. */
function retransmitOutput(host: VmHost, vm: Vm, session: SessionId, delivered: number): void {
  for (const output of vm.sent.get(session) ?? []) {
    if (endOf(output) > delivered) sendOutput(host, vm, output, vm.tookOverAt ?? vm.bootedAt);
  }
}

/**
 * Selects the host to which the switch sends a VM's clients, called the followed host, and the path
 * to it. A path is the host's own link, or the trunk to the other site's switch.
 *
 * Each host that runs the VM sends an announcement, which acts like gratuitous ARP. The switch
 * follows the one that ranks highest (ranking.ts, rule SW1), whatever their order of arrival. It
 * keeps the others, in case the followed host disappears (rule LAN3). switch.ts, trunk.ts and
 * silence.ts call in when an announcement arrives or is withdrawn, and when a path fails or
 * recovers. Rule numbers refer to docs/internals/protocol.
 */

import { type HostId, sameBoot, type VmBoot } from "../identity.ts";
import { retransmit } from "./client-stream.ts";
import type { LossReason } from "./contract.ts";
import type { Announcement, ToSwitch } from "./frames.ts";
import { isUsable, pathsTo, sendTrunk } from "./paths.ts";
import { compareAnnouncements, type Decision, decide, isOtherSide } from "./ranking.ts";
import {
  bootOf,
  type Effects,
  type Followed,
  type HostPath,
  positionsOf,
  recordRetransmitRequest,
  type SwitchState,
  sendHost,
  type VmState,
} from "./state.ts";

/** Handles an announcement, received directly or relayed by the other switch. */
export function onAnnouncement(
  state: SwitchState,
  path: HostPath,
  announcement: Announcement,
  out: Effects,
): void {
  const vm = state.vms.get(announcement.vm);
  if (vm === undefined) return void out.push({ kind: "mark", mark: "switch-unknown-vm" });
  if (path.host !== announcement.host) {
    return void out.push({ kind: "mark", mark: "switch-foreign-announcement" });
  }
  path.announcements.set(vm.vm, announcement);
  relayAnnouncement(state, path, announcement, out);
  // A trunk may work in one direction only. Defer its announcements until it replies again
  // (rule LAN4).
  if (!isUsable(path)) return;
  const isAccepted = followIfBest(state, vm, { path, announcement }, out);
  // Under disaster recovery, a replaced site learns of the promotion (`epoch`) from the next
  // heartbeat. Telling it to raise its generation would not help.
  if (isAccepted || announcement.epoch !== vm.followed?.announcement.epoch) return;
  const { vmBoot, gen, term } = announcement;
  sendHost(path, { kind: "ignored", vm: vm.vm, vmBoot, gen, term }, out);
}

/** The VM stopped on that host. Applies to all paths to it, and only if it announced this boot. */
export function onWithdrawal(
  state: SwitchState,
  sender: HostPath,
  { vm: id, vmBoot, isLost }: ToSwitch & { readonly kind: "withdraw" },
  out: Effects,
): void {
  const last = sender.announcements.get(id);
  // Skip a path that has since carried a newer announcement from this host.
  const paths = pathsTo(state, sender.host).filter(({ announcements }) => {
    const current = announcements.get(id);
    if (current === undefined || !announcesBoot(vmBoot, current)) return false;
    return last === undefined || compareAnnouncements(current, last) <= 0;
  });
  const vm = state.vms.get(id);
  const path = vm?.followed?.path ?? null;
  // Both sides of a split brain continued the same boot, and this side was discarded.
  if (isLost && vm !== undefined && path !== null && paths.includes(path))
    resetSessions(state, vm, out);
  for (const { announcements } of paths) announcements.delete(id);
  for (const path of paths) abandonPath(state, { path, vm: id, why: "withdrawn" }, out);
}

/** The other switch no longer receives that host's announcement. */
export function onAnnouncementLost(
  state: SwitchState,
  path: HostPath,
  vm: string,
  out: Effects,
): void {
  path.announcements.delete(vm);
  abandonPath(state, { path, vm, why: "closed" }, out);
}

/**
 * Stops considering a path's announcements. The caller has already removed the closed path, or its
 * silence has made it unusable.
 */
export function onPathLost(
  state: SwitchState,
  path: HostPath,
  why: Exclude<LossReason, "withdrawn">,
  out: Effects,
): void {
  for (const vm of path.announcements.keys()) abandonPath(state, { path, vm, why }, out);
}

/** A silent path has recovered, so its latest announcements are considered again. */
export function onPathRecovered(state: SwitchState, path: HostPath, out: Effects): void {
  for (const announcement of path.announcements.values()) {
    const vm = state.vms.get(announcement.vm);
    if (vm === undefined) continue;
    relayAnnouncement(state, path, announcement, out);
    followIfBest(state, vm, { path, announcement }, out);
  }
}

/** Sends the stream positions of all sessions to the followed host. */
export function sendPositions(state: SwitchState, vm: VmState, out: Effects): void {
  const { followed } = vm;
  if (followed === null || followed.path === null) return;
  const { announcement, route, path } = followed;
  const { vmBoot, term } = announcement;
  const { site: home } = state.config;
  const sessions = positionsOf(vm);
  sendHost(path, { kind: "positions", vm: vm.vm, vmBoot, term, home, route, sessions }, out);
}

interface ReceivedAnnouncement {
  readonly path: HostPath;
  readonly announcement: Announcement;
}

/**
 * @returns whether the announcement is now followed, over its own path or a better one to its host
 */
function followIfBest(
  state: SwitchState,
  vm: VmState,
  received: ReceivedAnnouncement,
  out: Effects,
): boolean {
  const { path, announcement } = received;
  const decision = decide(vm.followed, announcement);
  noteAnnouncement(received, decision, out);
  if (!decision.isAccepted) return false;
  const before = vm.followed;
  const hostsRoute = announcement.routes.find(({ home }) => home === state.config.site)?.route ?? 0;
  state.nextRoute = Math.max(state.nextRoute, hostsRoute + 1);
  const isSameBoot = sameBoot(bootOf(vm), announcement.vmBoot);
  if (
    !isSameBoot ||
    before?.announcement.epoch !== announcement.epoch ||
    (vm.sessions.size > 0 && isOtherSide(before?.announcement.gen ?? null, announcement))
  )
    resetSessions(state, vm, out);
  const best = bestPath(state, announcement) ?? path;
  const isSameHost = before?.announcement.host === announcement.host;
  const via = isSameHost ? before.via : null;
  vm.followed = { announcement, path: before?.path ?? null, via, route: before?.route ?? 0 };
  // An additional path to the followed host is only kept as a fallback.
  if (best === path || best !== before?.path || before.route < hostsRoute)
    startRoute(state, vm, { best, followed: vm.followed }, out);
  return true;
}

/**
 * Prefers a bridge, since a host opens one only when its own links fail (rule BR4). Then come its
 * newest direct link and the trunk. Returns null if no usable path announces this boot.
 */
function bestPath(state: SwitchState, { vm, vmBoot, host }: Announcement): HostPath | null {
  const paths = pathsTo(state, host).filter(
    (path) => isUsable(path) && announcesBoot(vmBoot, path.announcements.get(vm)),
  );
  const bridges = paths.filter(({ via }) => via === "bridge");
  // The bridge in use announced first, so it is the faster one.
  const bridge = bridges.find((path) => path === state.vms.get(vm)?.followed?.path) ?? bridges[0];
  return bridge ?? paths.findLast(({ via }) => via === "lan") ?? paths.at(-1) ?? null;
}

/**
 * Starts a new route, a number by which the host drops late frames of the old path, and retransmits
 * on it. The host trims data that it already received over another path.
 */
function startRoute(
  state: SwitchState,
  vm: VmState,
  { best, followed }: { readonly best: HostPath; readonly followed: Followed },
  out: Effects,
): void {
  const { via, host } = best;
  const isMoved = followed.via !== null && followed.via !== via;
  if (isMoved) out.push({ kind: "note", note: { what: "way", vm: vm.vm, host, via } });
  followed.via = via;
  followed.path = best;
  followed.route = state.nextRoute;
  state.nextRoute += 1;
  sendPositions(state, vm, out);
  for (const session of [...vm.sessions.values()]) {
    recordRetransmitRequest(state, session);
    retransmit(state, vm, session, out);
  }
}

/** Handles a path that no longer announces the VM or has gone silent. */
function abandonPath(
  state: SwitchState,
  lost: { readonly path: HostPath; readonly vm: string; readonly why: LossReason },
  out: Effects,
): void {
  const { path, why } = lost;
  relayAnnouncementLost(state, path, lost.vm, out);
  const vm = state.vms.get(lost.vm);
  const followed = vm?.followed ?? null;
  if (vm === undefined || followed === null || followed.path !== path) return;
  const best = bestPath(state, followed.announcement);
  if (best !== null) {
    startRoute(state, vm, { best, followed }, out);
    return;
  }
  followed.path = null;
  const { host, vmBoot } = followed.announcement;
  out.push({ kind: "note", note: { what: "unfollowed", vm: vm.vm, host, boot: vmBoot.id, why } });
  followNextBest(state, vm, out);
}

/** Reconsiders announcements that were ignored in favour of the lost host (rule LAN3). */
function followNextBest(state: SwitchState, vm: VmState, out: Effects): void {
  const candidates = [
    ...state.lan.values(),
    ...state.bridges,
    ...(state.trunk?.paths.values() ?? []),
  ]
    .filter(isUsable)
    .flatMap((path): readonly ReceivedAnnouncement[] => {
      const announcement = path.announcements.get(vm.vm);
      return announcement === undefined ? [] : [{ path, announcement }];
    })
    .sort((left, right) => compareAnnouncements(right.announcement, left.announcement));
  const next = candidates.find(({ announcement }) => decide(vm.followed, announcement).isAccepted);
  if (next !== undefined) followIfBest(state, vm, next, out);
}

/** The field is left out in a cluster without disaster recovery. */
export function epochOf(announcement?: Announcement): { readonly epoch: number } | null {
  return announcement?.epoch === undefined ? null : { epoch: announcement.epoch };
}

function announcesBoot(boot: VmBoot, announcement: Announcement | undefined): boolean {
  return announcement !== undefined && sameBoot(announcement.vmBoot, boot);
}

/**
 * Only announcements from a direct link are relayed over the trunk, or the switches could keep a
 * dead host's announcement alive between them (rule LAN1).
 */
function relayAnnouncement(
  state: SwitchState,
  path: HostPath,
  announcement: Announcement,
  out: Effects,
): void {
  if (path.via === "lan") sendTrunk(state, { kind: "heard", announcement }, out);
}

function relayAnnouncementLost(
  state: SwitchState,
  { via, host }: HostPath,
  vm: string,
  out: Effects,
): void {
  if (via !== "lan" || isAnnouncedOnLan(state, host, vm)) return;
  sendTrunk(state, { kind: "unheard", vm, host }, out);
}

/** A host that redialled briefly has two connections. */
function isAnnouncedOnLan(state: SwitchState, host: HostId, vm: string): boolean {
  return pathsTo(state, host).some(
    (path) => path.via === "lan" && isUsable(path) && path.announcements.has(vm),
  );
}

/** Resets all sessions, because the machine that held their state is gone. */
function resetSessions(state: SwitchState, vm: VmState, out: Effects): void {
  const boot = bootOf(vm);
  const alive = [...vm.sessions.values()].filter((session) => !session.isClientGone);
  for (const session of alive) out.push({ kind: "reset-client", session: session.id });
  for (const session of vm.sessions.keys()) state.sessions.delete(session);
  vm.sessions.clear();
  vm.receiptsDue.clear();
  if (boot === null) return;
  const note = { what: "sessions-reset", vm: vm.vm, boot: boot.id, count: alive.length } as const;
  out.push({ kind: "note", note });
}

function noteAnnouncement(
  { path, announcement }: ReceivedAnnouncement,
  decision: Decision,
  out: Effects,
): void {
  const { vm, host, vmBoot, gen, term } = announcement;
  const { isAccepted, why } = decision;
  out.push({
    kind: "note",
    note: {
      what: "announce",
      state: isAccepted ? "accepted" : "ignored",
      vm,
      host,
      boot: vmBoot.id,
      bootN: vmBoot.n,
      gen: gen.id,
      n: gen.n,
      term,
      ...epochOf(announcement),
      via: path.via,
      why,
    },
  });
}

/**
 * Selects the host that the switch follows (SW1) and the path to it (LAN3). Announcements act like
 * gratuitous ARP, but generations decide the winner instead of arrival order.
 */
import {
  type Generation,
  type HostId,
  sameBoot,
  sameGeneration,
  type VmBoot,
} from "../identity.ts";
import { retransmit } from "./client-stream.ts";
import type { LossReason } from "./contract.ts";
import type { Announcement, ToSwitch } from "./frames.ts";
import { isUsable, pathsTo, sendTrunk } from "./paths.ts";
import {
  bootOf,
  type Followed,
  type HostPath,
  noteAsked,
  type Out,
  positionsOf,
  type SwitchState,
  sendHost,
  type VmState,
} from "./state.ts";

/** Handles an announcement, received directly or relayed by the other switch. */
export function onAnnouncement(
  state: SwitchState,
  path: HostPath,
  announcement: Announcement,
  out: Out,
): void {
  const vm = state.vms.get(announcement.vm);
  if (vm === undefined) return void out.push({ kind: "mark", mark: "switch-unknown-vm" });
  if (path.host !== announcement.host) {
    return void out.push({ kind: "mark", mark: "switch-foreign-announcement" });
  }
  path.heard.set(vm.vm, announcement);
  relayAnnouncement(state, path, announcement, out);
  // A trunk may work in one direction only. Defer its announcements until it replies again (LAN4).
  if (!isUsable(path)) return;
  const isAccepted = consider(state, vm, { path, announcement }, out);
  // A replaced site learns the epoch from the next probe; a higher generation would not help it.
  if (isAccepted || announcement.epoch !== vm.followed?.announcement.epoch) return;
  const { vmBoot, gen, term } = announcement;
  sendHost(path, { kind: "ignored", vm: vm.vm, vmBoot, gen, term }, out);
}

/** The VM stopped on that host. Applies to all paths to it, and only if it announced this boot. */
export function onWithdrawal(
  state: SwitchState,
  by: HostPath,
  { vm: id, vmBoot, isLost }: ToSwitch & { readonly kind: "withdraw" },
  out: Out,
): void {
  const last = by.heard.get(id);
  // Skip a path that has since carried a newer announcement from this host.
  const paths = pathsTo(state, by.host).filter(({ heard }) => {
    const word = heard.get(id);
    if (word === undefined || !isOf(vmBoot, word)) return false;
    return last === undefined || orderOf(word, last) <= 0;
  });
  const vm = state.vms.get(id);
  const path = vm?.followed?.path ?? null;
  // Both sides of a split brain continued the same boot, and this side was discarded.
  if (isLost && vm !== undefined && path !== null && paths.includes(path))
    resetSessions(state, vm, out);
  for (const { heard } of paths) heard.delete(id);
  for (const path of paths) leave(state, { path, vm: id, why: "withdrawn" }, out);
}

/** The other switch no longer receives that host's announcement. */
export function onAnnouncementLost(state: SwitchState, path: HostPath, vm: string, out: Out): void {
  path.heard.delete(vm);
  leave(state, { path, vm, why: "closed" }, out);
}

/**
 * Stops considering a path's announcements. The caller has already removed the closed path, or its
 * silence has made it unusable.
 */
export function onPathLost(
  state: SwitchState,
  path: HostPath,
  why: Exclude<LossReason, "withdrawn">,
  out: Out,
): void {
  for (const vm of path.heard.keys()) leave(state, { path, vm, why }, out);
}

/** A silent path has recovered, so its latest announcements are considered again. */
export function onPathRecovered(state: SwitchState, path: HostPath, out: Out): void {
  for (const announcement of path.heard.values()) {
    const vm = state.vms.get(announcement.vm);
    if (vm === undefined) continue;
    relayAnnouncement(state, path, announcement, out);
    consider(state, vm, { path, announcement }, out);
  }
}

/** Sends the stream positions of all sessions to the followed host. */
export function sendPositions(state: SwitchState, vm: VmState, out: Out): void {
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

interface Decision {
  readonly isAccepted: boolean;
  readonly why: string;
}

/**
 * @returns whether the announcement is now followed, over its own path or a better one to its host
 */
function consider(state: SwitchState, vm: VmState, heard: ReceivedAnnouncement, out: Out): boolean {
  const { path, announcement } = heard;
  const judgement = judge(vm.followed, announcement);
  noteAnnouncement(heard, judgement, out);
  if (!judgement.isAccepted) return false;
  const before = vm.followed;
  const known = announcement.routes.find(({ home }) => home === state.config.site)?.route ?? 0;
  state.nextRoute = Math.max(state.nextRoute, known + 1);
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
  if (best === path || best !== before?.path || before.route < known)
    startRoute(state, vm, { best, followed: vm.followed }, out);
  return true;
}

/**
 * True if `other` is on the other side of a split brain. At Level 3 both sides continue the same
 * boot, in sibling generations. One side's machine does not know what the other sent to clients,
 * even after the hosts pair again.
 */
export function isOtherSide(other: Generation | null, { gen, past }: Announcement): boolean {
  if (other === null || sameGeneration(other, gen)) return false;
  return other.n === gen.n || (other.kind !== "joint" && !past.includes(other.id));
}

/**
 * Ranks by epoch, then generation, then (boot, term) within a generation. Between two generations
 * with the same number, the one still announced is kept, so that a split brain stays visible.
 */
function judge(followed: Followed | null, announcement: Announcement): Decision {
  if (followed === null) return { isAccepted: true, why: "first" };
  const { announcement: last, path } = followed;
  const isAnnounced = path !== null;
  const epochs = epochOrder(announcement, last);
  if (epochs !== 0)
    return { isAccepted: epochs > 0, why: epochs > 0 ? "higher epoch" : "lower epoch" };
  if (announcement.gen.n !== last.gen.n) {
    const isHigher = announcement.gen.n > last.gen.n;
    return { isAccepted: isHigher, why: isHigher ? "higher generation" : "lower generation" };
  }
  if (!sameGeneration(announcement.gen, last.gen)) {
    return isAnnounced
      ? { isAccepted: false, why: "other generation of the same number" }
      : { isAccepted: true, why: "nobody else announces" };
  }
  const order = announcement.vmBoot.n - last.vmBoot.n || announcement.term - last.term;
  if (order !== 0) {
    return { isAccepted: order > 0, why: order > 0 ? "higher boot or term" : "lower boot or term" };
  }
  if (announcement.host === last.host && sameBoot(announcement.vmBoot, last.vmBoot)) {
    return { isAccepted: true, why: "again" };
  }
  return isAnnounced
    ? { isAccepted: false, why: "other boot of the same number" }
    : { isAccepted: true, why: "nobody else announces" };
}

/**
 * Prefers the host's newest direct link, then the trunk. Returns null if no usable path announces
 * this boot.
 */
function bestPath(state: SwitchState, { vm, vmBoot, host }: Announcement): HostPath | null {
  const paths = pathsTo(state, host).filter(
    (path) => isUsable(path) && isOf(vmBoot, path.heard.get(vm)),
  );
  return paths.findLast(({ via }) => via === "lan") ?? paths.at(-1) ?? null;
}

/**
 * Starts a new route and retransmits, since the host has received nothing over it. The host trims
 * data that it already received over another path.
 */
function startRoute(
  state: SwitchState,
  vm: VmState,
  { best, followed }: { readonly best: HostPath; readonly followed: Followed },
  out: Out,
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
    noteAsked(state, session);
    retransmit(state, vm, session, out);
  }
}

/** Handles a path that no longer announces the VM or has gone silent. */
function leave(
  state: SwitchState,
  lost: { readonly path: HostPath; readonly vm: string; readonly why: LossReason },
  out: Out,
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
  reconsider(state, vm, out);
}

/** Reconsiders announcements that were ignored in favour of the lost host (LAN3). */
function reconsider(state: SwitchState, vm: VmState, out: Out): void {
  const heard = [...state.lan.values(), ...(state.trunk?.paths.values() ?? [])]
    .filter(isUsable)
    .flatMap((path): readonly ReceivedAnnouncement[] => {
      const announcement = path.heard.get(vm.vm);
      return announcement === undefined ? [] : [{ path, announcement }];
    })
    .sort((left, right) => orderOf(right.announcement, left.announcement));
  const next = heard.find(({ announcement }) => judge(vm.followed, announcement).isAccepted);
  if (next !== undefined) consider(state, vm, next, out);
}

function orderOf(left: Announcement, right: Announcement): number {
  return (
    epochOrder(left, right) ||
    left.gen.n - right.gen.n ||
    left.vmBoot.n - right.vmBoot.n ||
    left.term - right.term
  );
}

function epochOrder(left: Announcement, right: Announcement): number {
  return (left.epoch ?? 0) - (right.epoch ?? 0);
}

/** The field is left out in a cluster without disaster recovery. */
export function epochOf(announcement?: Announcement): { readonly epoch: number } | null {
  return announcement?.epoch === undefined ? null : { epoch: announcement.epoch };
}

function isOf(boot: VmBoot, announcement: Announcement | undefined): boolean {
  return announcement !== undefined && sameBoot(announcement.vmBoot, boot);
}

/** Only announcements from a direct link are relayed over the trunk (LAN1). */
function relayAnnouncement(
  state: SwitchState,
  path: HostPath,
  announcement: Announcement,
  out: Out,
): void {
  if (path.via === "lan") sendTrunk(state, { kind: "heard", announcement }, out);
}

function relayAnnouncementLost(
  state: SwitchState,
  { via, host }: HostPath,
  vm: string,
  out: Out,
): void {
  if (via === "trunk" || isAnnouncedOnLan(state, host, vm)) return;
  sendTrunk(state, { kind: "unheard", vm, host }, out);
}

/** A host that redialled briefly has two connections. */
function isAnnouncedOnLan(state: SwitchState, host: HostId, vm: string): boolean {
  return pathsTo(state, host).some(
    (path) => path.via === "lan" && isUsable(path) && path.heard.has(vm),
  );
}

/** Resets all sessions, because the machine that held their state is gone. */
function resetSessions(state: SwitchState, vm: VmState, out: Out): void {
  const boot = bootOf(vm);
  const alive = [...vm.sessions.values()].filter((session) => !session.isGone);
  for (const session of alive) out.push({ kind: "reset-client", session: session.id });
  for (const session of vm.sessions.keys()) state.sessions.delete(session);
  vm.sessions.clear();
  vm.taken.clear();
  if (boot === null) return;
  const note = { what: "sessions-reset", vm: vm.vm, boot: boot.id, count: alive.length } as const;
  out.push({ kind: "note", note });
}

function noteAnnouncement(
  { path, announcement }: ReceivedAnnouncement,
  judgement: Decision,
  out: Out,
): void {
  const { vm, host, vmBoot, gen, term } = announcement;
  const { isAccepted, why } = judgement;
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

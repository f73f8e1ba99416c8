/** A disk that failed, here or at the peer (6). It stays dead for this VM as long as the process lives. */
import { cancelClaim, mayStayArmed } from "../pair/claims.ts";
import { closeSession } from "../pair/close.ts";
import { isUpAlink } from "../pair/paths.ts";
import { sendStream } from "../pair/send.ts";
import { barPeer, mark, note, rightOf } from "./context.ts";
import type { HostState } from "./state.ts";
import { isGivenUpAsStill } from "./still-disk.ts";
import { stopVm } from "./vm.ts";

/** The page on the dead disk, and its word, count for nothing: what was on its way there is forgotten. A VM stays in memory: it may go on over the peer's copy. */
export function diskFailed(host: HostState, code: string): void {
  if (!host.isDiskGood) return;
  host.isDiskGood = false;
  host.pendingHello = null;
  host.pages.length = 0;
  // What this host stands still for is true without a disk.
  host.pageNext = { ...host.page, hold: host.pageNext.hold };
  host.commits.clear();
  // A claim that stays out would keep this host from saying that its disk is dead.
  cancelClaim(host, "the disk failed");
  note(host, { what: "alert", code: "disk-dead", detail: code });
  if (host.vm.kind === "booting") host.vm = { kind: "none" };
  const { session } = host;
  if (session.kind === "open") sendStream(host, session, { kind: "disk-dead" });
  closeSession(host, "the disk failed");
  host.helloAt = host.now;
}

/** Time counts as on the paths: only ticks that came in time, so that a host that was stopped accuses nobody. */
export function watchDisk(host: HostState, counted: number): void {
  if (!host.isDiskGood || host.commits.size === 0) {
    host.diskSilentFor = 0;
    return;
  }
  host.diskSilentFor += counted;
  const { diskStall, silence } = host.config.timing;
  const { diskSilentFor, vm } = host;
  // Where both disks stand still, as on one storage, the standby gives its own up first, and whoever has the VM hears of it.
  const lead = vm.kind === "none" ? 0 : silence;
  const silent = `nothing became durable for ${Math.round(diskSilentFor)} ms`;
  if (diskSilentFor < diskStall || isNeeded(host)) {
    // That lead counts from when another host could serve: the arbiter, or the links, may be back for both at once.
    host.diskSpareFor = 0;
    const detail = `${silent}; waiting for the disk because the peer cannot take over`;
    const limit = diskStall + lead;
    const isFirst = diskSilentFor >= limit && diskSilentFor - counted < limit;
    if (isFirst) note(host, { what: "alert", code: "disk-stands-still", detail });
    if (isGivenUpAsStill(host) && host.paths.some(isUpAlink)) {
      stopVm(host, "the disk is stalled");
      // Whoever is to greet goes nowhere alone, and while a claim is out it greets nobody.
      cancelClaim(host, "the disk is stalled");
      closeSession(host, "the disk is stalled");
      host.isToGreet = true;
    }
    return;
  }
  const isLeading = host.diskSpareFor < lead;
  host.diskSpareFor += counted;
  if (isLeading) return;
  mark(host, "disk-stalled");
  diskFailed(host, silent);
}

/**
 * Nobody could take over: a disk that only stands still is waited for. One that fails says so. Of two rights the stronger one counts: the disk may have written it down.
 * Without a session nobody would hear of it, and a peer that is there takes over from a host that is silent.
 */
function isNeeded({ page, pageNext, pages, session, config }: HostState): boolean {
  if (session.kind !== "open") return true;
  if ([page, pageNext].some(({ right }) => right === "sole" || right === "elected")) return true;
  // Until it hears of T5 the peer has ceded.
  if (pages.some(({ after }) => after.kind === "say-armed")) return true;
  const { right, arbiter } = page;
  if (arbiter === null) return right === "open" && !mayStayArmed(config);
  return right === "open" && !session.peerSeen.includes(arbiter.service);
}

/** P23: the holder of the good disk is the one who claims. It need not wait for its promise: going alone is no boot. */
export function peerDiskDead(host: HostState): void {
  mark(host, "peer-disk-dead");
  note(host, {
    what: "alert",
    code: "peer-disk-dead",
    detail: "this host will try to continue standalone",
  });
  const right = rightOf(host);
  if (right !== "open" && right !== "elected") return;
  barPeer(host, "its disk is dead");
  host.isPeerGone = true;
}

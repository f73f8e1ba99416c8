/**
 * Handles the `start` event, which carries what the driver found on the disk. It loads the page
 * (the host's protocol metadata, see disk/page.ts), the checksums and bitmaps, reports damage, and
 * persists the new start. A disk that returns after a failure is loaded the same way. Rule numbers
 * refer to docs/internals/protocol.
 *
 * The level is the kind of protection: 2 mirrors the disk, and 3 also runs the VM in lockstep. A
 * `hold` in the page records that the host waits for an operator's decision.
 */

import type { DiskContents } from "../../disk/ops.ts";
import { blankPage, type Page, UNPROTECTED, withoutProtection } from "../../disk/page.ts";
import { drawId, markCoverage } from "../../vm/host.ts";
import { counted } from "../../wording.ts";
import type { EventOf } from "../contract/contract.ts";
import { acceptBlocks, mayBeTorn } from "../resync/torn.ts";
import { closeSession } from "../session/close.ts";
import { resetSilence } from "../session/paths.ts";
import { stopVm } from "../session/stop-vm.ts";
import { persistStart } from "../state/commits.ts";
import { alert, isDetached, isHalted, note } from "../state/context.ts";
import { DiskCopyState, HostState } from "../state/host-state.ts";
import { markIntentsDirty } from "../storage/bitmaps.ts";

/**
 * The new start is durable before the host acts (rule P1). It may have given its peer a lease just
 * before it stopped, so it waits as if it had just given one (rule P5).
 */
export function start(host: HostState, event: EventOf<"start">): void {
  const { config } = host;
  // After a reload, the level in memory is newer than the stored one.
  if (host.disk.isGood) host.protection.follow(event.disk.page?.commandedLevel ?? config.level);
  const disk = host.disk.isGood ? event.disk : forgetFailedDisk(host, event.disk);
  host.ids.push(...event.ids);
  host.lease.promise(host.now);
  host.handshake.begin(host.now);

  if (disk.page === null) {
    markCoverage(host, "both-pages-bad");
    alert(host, "quarantine", "both metadata pages are unreadable");
  }
  const stored: Page = disk.page ?? { ...blankPage(config), copy: "inconsistent" };
  const found = disk.lostEntries > 0 ? quarantine(host, stored) : stored;
  host.protection.resume(found);
  loadCopy(host, disk);
  // After two VMs in lockstep diverged, the copy of the host that restarts first is trusted less,
  // since the restart may have damaged it. The page stores that host as `worn`.
  if (found.hold?.kind === "mismatch")
    host.mismatch.setFirstRestarted(found.hold.worn ?? host.config.host);
  const page: Page = {
    ...found,
    starts: found.starts + 1,
    startId: drawId(host),
    lastStartId: found.startId,
  };

  // Accepting a torn block gives it a new checksum instead of a repair. An inconsistent copy is
  // never a source, and a host without a peer has nothing to compare with.
  const hasNoPeer = config.dr?.site === "recovery" || found.protection === UNPROTECTED;
  const { torn, marks } = host.corrupt;
  const sealed = hasNoPeer ? torn.sealable() : [];
  const ops = [...acceptBlocks(host, found.copy === "inconsistent" ? torn.list() : sealed)];
  ops.push(...marks.take(host.disk.commits));
  if (found.copy !== "inconsistent") alertBadBlocks(host, disk, found);
  if (found.right === "sole") ops.push(...markIntentsDirty(host));
  persistStart(host, found, page, ops);
}

/**
 * A copy that lost checksum entries cannot tell which blocks it lacks, so it needs a full resync.
 * The right `none` keeps it from serving. `sole` means that it was standalone.
 */
function quarantine(host: HostState, page: Page): Page {
  const { peer } = host.config;
  const next =
    page.right === "sole"
      ? `run force-boot on ${peer} for its older copy, or force-boot --damaged here`
      : `start host ${peer}, and run force-boot there if it does not take over`;
  const detail = `the disk is truncated or has lost checksums: ${next}`;
  alert(host, "quarantine", detail);
  return {
    ...withoutProtection(page),
    right: "none",
    copy: "inconsistent",
    base: null,
    resyncFrom: null,
    peer: null,
    hold: null,
  };
}

function alertBadBlocks(host: HostState, { torn, corrupt }: DiskContents, { right }: Page): void {
  const first = torn[0] ?? corrupt[0];
  if (first === undefined) return;
  const found = `wrong checksum in ${counted(torn.length + corrupt.length, "block")}, starting at ${first.volume}/${first.lba}`;
  const next =
    right === "sole"
      ? "this copy is the only current one, so acknowledged writes may be lost"
      : `a repair is possible only if host ${host.config.peer} has intact copies; start it if it is down, or run force-boot if it is lost`;
  const code = torn.length > 0 ? "torn-block" : "bad-block";
  alert(host, code, `${found}: ${next}`);
}

function loadCopy(host: HostState, disk: DiskContents): void {
  host.checksums.load(disk.sums);
  host.corrupt.load(disk.corrupt);
  host.corrupt.loadTorn(disk.torn, mayBeTorn(disk));
  host.corrupt.torn.waitUntil = host.now + host.config.timing.stepTimeout;
  host.intents.load(disk.intents, host.now);
  host.dirty.load(disk.dirty);
  // `applied` is the last write of the VM's current boot that reached this disk.
  if (disk.applied !== null && disk.applied.boot === disk.page?.vmBoot?.id)
    host.writer.startFrom(disk.applied.number);
}

/**
 * A reload counts as a start. Everything derived from the failed disk is reset; connections and an
 * operator's requests stay, and so do a detached VM and its session. Returns the contents to start
 * from.
 */
function forgetFailedDisk(host: HostState, found: DiskContents): DiskContents {
  // The disk may have failed before it recorded that the two VMs in lockstep diverged.
  const isHeld = isHalted(host) && found.page?.copy === "in-sync";
  const page = isHeld ? { ...found.page, hold: host.pageNext.hold } : found.page;
  // A standalone state that reached the failed disk unnoticed must be settled by a handshake.
  if (page?.right === "sole") stopVm(host, "the reloaded disk is standalone");
  if (isDetached(host))
    Object.assign(host, new DiskCopyState(host.config), { mirror: host.mirror });
  else restart(host);
  host.disk.reloaded();
  for (const service of host.services) service.record = null;
  note(host, { what: "reattached", isBlank: page?.copy === "blank" });
  return { ...found, page };
}

function restart(host: HostState): void {
  closeSession(host, "the disk was reloaded");
  const { handshake, claim, suspicion } = new HostState(host.config);
  Object.assign(host, new DiskCopyState(host.config), {
    handshake,
    claim,
    suspicion,
    isStarted: false,
  });
  host.eligibility.sessionOpened();
  host.handshake.linkUp(host.now, true);
  for (const path of host.paths) resetSilence(path);
}

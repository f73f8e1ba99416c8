/**
 * Boots the VM from this host's disk.
 *
 * The host calls `bootIfDue` after every event. A boot starts only once the peer cannot be running
 * the VM: this host is standalone (`sole`), or it is in sync and holds a lease from the peer
 * (rule P2). The host persists the new boot in its metadata (`host.page`) and verifies its disk. It
 * fetches any corrupt blocks from the peer, then starts the machine, which is this host's instance
 * of the VM. Rule numbers refer to docs/internals/protocol.
 */

import type { ReadBlock } from "../../disk/ops.ts";
import { invariant } from "../../invariant.ts";
import type { BootBlock } from "../../machine/entry.ts";
import { drawId, markCoverage } from "../../vm/host.ts";
import { counted } from "../../wording.ts";
import { isPeerForced, isPromiseOver } from "../authority/claims.ts";
import type { EventOf } from "../contract/contract.ts";
import type { CopiedBlock } from "../contract/frames.ts";
import { backOff } from "../session/close.ts";
import { fetchSession } from "../session/fetch.ts";
import { sendHeartbeat } from "../session/heartbeats.ts";
import { isPeerSilent, mustSendHello } from "../session/paths.ts";
import { isPeerRunning, sendStream } from "../session/send.ts";
import { commit, persistMetadata } from "../state/commits.ts";
import {
  alert,
  copyStateOf,
  emit,
  failoverRightOf,
  isHalted,
  isPersistingTransition,
  isUnprotected,
  note,
  syncedSession,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey } from "../state/keys.ts";
import type { VmState } from "../state/vm.ts";
import { clearDirty } from "../storage/bitmaps.ts";
import { resetWriteNumbers } from "../storage/writer.ts";
import { startRunning } from "./run.ts";

type BootingVm = Extract<VmState, { readonly kind: "booting" }>;

export function bootIfDue(host: HostState): void {
  if (
    host.vm.kind !== "none" ||
    host.shadow !== null ||
    !host.isStarted ||
    !host.disk.isGood ||
    host.eligibility.barred !== null
  )
    return;
  if (isPersistingTransition(host) || !isPromiseOver(host) || !host.writer.isIdle || isHeld(host))
    return;
  if (host.corrupt.torn.hasSealable || !isBootTurn(host)) return;
  const { session } = host;
  const peerBootNumber = session.kind === "open" ? session.peerBootNumber : 0;
  const vmBoot = {
    id: drawId(host),
    n: Math.max(host.pageNext.vmBoot?.n ?? 0, peerBootNumber) + 1,
  };
  resetWriteNumbers(host);
  const readToken = host.disk.nextToken();
  host.vm = {
    kind: "booting",
    vmBoot,
    readToken,
    isPageDurable: false,
    blocks: null,
    fetching: new Map(),
    lost: new Set(),
    bad: [],
    isStarted: false,
  };
  note(host, { what: "vm", state: "booting", boot: vmBoot.id, why: failoverRightOf(host) });
  alertEarlierMismatch(host);
  persistMetadata(host, { ...host.pageNext, vmBoot }, { kind: "boot" });
  emit(host, {
    kind: "read-volumes",
    token: readToken,
    ...(host.traits.readsDisk && { only: host.corrupt.list() }),
  });
}

/** Warns that the VM boots from a copy which a machine that diverged in lockstep has written to. */
function alertEarlierMismatch(host: HostState): void {
  const { divergedAt } = host.mismatch;
  if (divergedAt === null || failoverRightOf(host) !== "sole") return;
  host.mismatch.machineReplaced();
  const detail = `${divergedAt} the machines differed: this copy may hold writes of the faulty one`;
  alert(host, "boot-after-mismatch", detail);
}

/** Whether a drain or a pending operator decision forbids a boot, even before that is durable. */
function isHeld(host: HostState): boolean {
  const { page, pageNext } = host;
  const { isDraining } = host.move;
  const isOnHold = [page, pageNext].some(
    ({ hold }) => hold !== null && hold.kind !== "force" && hold.kind !== "keep",
  );
  return isDraining || isHalted(host) || isOnHold;
}

function isBootTurn(host: HostState): boolean {
  const right = failoverRightOf(host);
  if (right === "sole") return isStandaloneBootTurn(host);
  const synced = syncedSession(host);
  if (synced === null || synced.transition !== null || copyStateOf(host) !== "in-sync")
    return false;
  if (synced.verdict.kind === "in-sync" && synced.verdict.resyncSource !== null) return false;
  if (synced.bootHost !== host.config.host || isPeerRunning(synced, host)) return false;
  if (host.intents.count > 0 || !synced.peerIntentsEmpty) return false;
  // Even a host that may continue without a quorum service needs a lease, since its peer may have
  // begun a boot in an earlier session.
  return host.lease.isHeld(host.now);
}

/** A standalone host boots unless the peer runs the VM on this copy. */
function isStandaloneBootTurn(host: HostState): boolean {
  const { session, config } = host;
  if (isLeftToPeer(host)) return false;
  // After a forced boot of the peer, wait for an operator as in a split brain.
  if (session.kind === "none") return !mustSendHello(host) && !isPeerForced(host);
  if (session.kind !== "open") return false;
  const { verdict } = session;
  if (verdict.kind === "discard") return verdict.keeper === config.host;
  if (verdict.kind === "resync") return verdict.activeHost === undefined;
  return verdict.kind === "refuse";
}

/** After a VM failure here, a reachable peer gets a moment to resync and boot instead. */
function isLeftToPeer(host: HostState): boolean {
  const { pageNext, eligibility, now, config } = host;
  const { failedBoot } = host.eligibility;
  if (failedBoot === null || pageNext.vmBoot?.id !== failedBoot || isPeerSilent(host)) return false;
  if (isUnprotected(host)) return false;
  return now - eligibility.backOff.until < config.timing.stepTimeout;
}

export function volumesRead(host: HostState, event: EventOf<"volumes-read">): void {
  const { vm } = host;
  if (vm.kind !== "booting" || vm.readToken !== event.token) return;
  vm.blocks = [...event.blocks];
  vm.bad = event.bad;
  const [first] = event.bad;
  if (first === undefined) return;
  for (const { volume, lba } of event.bad) host.corrupt.add(volume, lba);
  const session = fetchSession(host);
  alert(
    host,
    "bad-block",
    `wrong checksum in ${counted(event.bad.length, "block")}, starting at ${first.volume}/${first.lba}`,
  );
  if (session === null) {
    host.vm = { kind: "none" };
    // A paired host is only reconnecting, and fetches the block on its next attempt.
    if (failoverRightOf(host) === "sole") host.eligibility.barForBlocks(event.bad);
    return;
  }
  for (const { volume, lba } of event.bad) {
    const key = blockKey(volume, lba);
    // If only the stored checksum is corrupt, the peer has the same bytes.
    const sum = host.corrupt.expectedSum(volume, lba);
    vm.fetching.set(key, sum);
    sendStream(host, session, { kind: "fetch", volume, lba });
  }
}

/** Accepts the peer's block if it matches the checksum that was written here. */
export function onFetched(
  host: HostState,
  volume: number,
  lba: number,
  block: CopiedBlock | null,
): void {
  const { vm } = host;
  const key = blockKey(volume, lba);
  if (vm.kind !== "booting" || vm.blocks === null || !vm.fetching.has(key)) return;
  if (block === null || block.sum !== vm.fetching.get(key)) vm.lost.add(key);
  else repairBlock(host, vm, { volume, ...block });
  if (vm.lost.size === 0 || vm.lost.size < vm.fetching.size) return;
  giveUpBoot(
    host,
    vm.bad.filter((bad) => vm.lost.has(blockKey(bad.volume, bad.lba))),
  );
}

/** Some blocks could not be repaired. An operator may force a boot without them. */
function giveUpBoot(host: HostState, lost: readonly ReadBlock[]): void {
  host.vm = { kind: "none" };
  if (failoverRightOf(host) === "sole") {
    host.eligibility.barForBlocks(lost);
    return;
  }
  // Record their real checksums, so that the next handshake finds the difference.
  for (const { volume, lba, sum } of lost) host.checksums.set(volume, lba, sum);
  backOff(host, "bad-block");
}

function repairBlock(host: HostState, vm: BootingVm, { volume, lba, sum, data }: ReadBlock): void {
  const { session } = host;
  const key = blockKey(volume, lba);
  markCoverage(host, "block-repaired");
  host.checksums.set(volume, lba, sum);
  commit(host, [{ op: "block", volume, lba, data, sum }], { kind: "clear" });
  if (session.kind === "open" && session.resync?.side === "source") session.resync.touch(key);
  const at = vm.blocks?.findIndex((own) => own.volume === volume && own.lba === lba) ?? -1;
  // The disk and the machine each keep their buffer.
  if (at !== -1) vm.blocks?.splice(at, 1, { volume, lba, data: data.slice() });
  vm.fetching.delete(key);
}

export function startMachineIfDue(host: HostState): void {
  const { vm } = host;
  if (vm.kind !== "booting" || vm.isStarted || !vm.isPageDurable || vm.blocks === null) return;
  if (vm.fetching.size > 0) {
    // The peer was lost during the fetch. Start over.
    if (fetchSession(host) === null) host.vm = { kind: "none" };
    return;
  }
  vm.isStarted = true;
  const blocks: readonly BootBlock[] = vm.blocks;
  vm.blocks = null;
  emit(host, { kind: "machine-start", vmBoot: vm.vmBoot, blocks, delay: host.config.bootDelay });
}

export function machineReady(host: HostState, event: EventOf<"machine-ready">): void {
  const { vm } = host;
  if (vm.kind !== "booting" || vm.vmBoot.id !== event.vmBoot.id) return;
  invariant(host.writer.durable === 0, "a boot has written nothing before it runs");
  if (host.page.right !== "sole" && !host.dirty.isEmpty) clearDirty(host);
  startRunning(host, vm.vmBoot);
  const { session } = host;
  if (session.kind === "open") sendHeartbeat(host, session);
}

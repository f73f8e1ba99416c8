/** Starting the VM on this host's own copy (P2). */
import type { ReadBlock } from "../disk/ops.ts";
import { invariant } from "../invariant.ts";
import type { BootBlock } from "../machine/entry.ts";
import { noteSum, sumOf } from "../mirror/book.ts";
import { clearDirty, isDirtyEmpty } from "../mirror/dirty.ts";
import { intentCount } from "../mirror/intents.ts";
import { blockKey } from "../mirror/keys.ts";
import { noteRotten } from "../mirror/rotten.ts";
import { durableFor, forgetBoot, isWriterIdle } from "../mirror/writer.ts";
import { isPeerForced, isPromiseOver } from "../pair/claims.ts";
import { rest } from "../pair/close.ts";
import type { CopiedBlock } from "../pair/frames.ts";
import { beatNow, hasLease } from "../pair/lease.ts";
import { isPeerSilent, mustGreet } from "../pair/paths.ts";
import { isPeerRunning, sendStream } from "../pair/send.ts";
import { touch } from "../resync/source.ts";
import {
  commit,
  copyOf,
  drawId,
  emit,
  isRightMoving,
  isStopped,
  mark,
  note,
  parSession,
  persistPage,
  rightOf,
} from "./context.ts";
import type { HostEvent } from "./contract.ts";
import type { HostState, OpenSession } from "./state.ts";
import { startRunning } from "./vm.ts";
import type { VmState } from "./vm-state.ts";

type BootingVm = Extract<VmState, { readonly kind: "booting" }>;

export function bootIfDue(host: HostState): void {
  if (
    host.vm.kind !== "none" ||
    host.shadow !== null ||
    !host.isStarted ||
    !host.isDiskGood ||
    host.barred !== null
  )
    return;
  if (isRightMoving(host) || !isPromiseOver(host) || !isWriterIdle(host) || isHeld(host)) return;
  if (!isBootTurn(host)) return;
  const { session } = host;
  const peerN = session.kind === "open" ? session.peerBootN : 0;
  const vmBoot = { id: drawId(host), n: Math.max(host.pageNext.vmBoot?.n ?? 0, peerN) + 1 };
  forgetBoot(host);
  const readToken = host.nextToken;
  host.nextToken += 1;
  host.vm = {
    kind: "booting",
    vmBoot,
    readToken,
    isPageDurable: false,
    blocks: null,
    rotten: new Map(),
    lost: new Set(),
    bad: [],
    isStarted: false,
  };
  note(host, { what: "vm", state: "booting", boot: vmBoot.id, why: rightOf(host) });
  sayDiffered(host);
  persistPage(host, { ...host.pageNext, vmBoot }, { kind: "boot" });
  emit(host, { kind: "read-volumes", token: readToken });
}

/** Its machine could not go on from memory: it might have said something else where clients had an answer already. */
function sayDiffered(host: HostState): void {
  const { differedAt } = host;
  if (differedAt === null || rightOf(host) !== "sole") return;
  host.differedAt = null;
  note(host, {
    what: "alert",
    code: "boot-after-mismatch",
    detail: `${differedAt} the machines differed: this copy may hold writes of the faulty one`,
  });
}

/** From the moment on that a hold is asked for. A forced copy boots: that is what it was forced for. */
function isHeld(host: HostState): boolean {
  const { page, pageNext, isDraining } = host;
  const isAsked = [page, pageNext].some(
    ({ hold }) => hold !== null && hold.kind !== "force" && hold.kind !== "keep",
  );
  return isDraining || isStopped(host) || isAsked;
}

function isBootTurn(host: HostState): boolean {
  const right = rightOf(host);
  if (right === "sole") return isSoleBootTurn(host);
  const par = parSession(host);
  if (par === null || par.step !== null || copyOf(host) !== "in-sync") return false;
  if (par.verdict.kind === "par" && par.verdict.equalise !== null) return false;
  if (par.turn !== host.config.host || isPeerRunning(par, host)) return false;
  if (intentCount(host) > 0 || !par.peerIntentsEmpty) return false;
  // An elected host as well: its peer may be booting the VM since an earlier session, and confirms no beat then.
  return hasLease(host, host.now);
}

/** Nobody is asked, unless the peer runs the VM over this copy. */
function isSoleBootTurn(host: HostState): boolean {
  const { session, config } = host;
  if (isLeftToPeer(host)) return false;
  // As beside it in a split brain: the one that runs goes on, and nobody boots until an operator has chosen.
  if (session.kind === "none") return !mustGreet(host) && !isPeerForced(host);
  if (session.kind !== "open") return false;
  const { verdict } = session;
  if (verdict.kind === "discard") return verdict.keeper === config.host;
  return verdict.kind === "resync" || verdict.kind === "refuse";
}

/** The VM failed here last. A peer that is heard has all of its data in a moment, if it lacks little, and boots it. */
function isLeftToPeer(host: HostState): boolean {
  const { failedBoot, pageNext, rest: last, now, config } = host;
  if (failedBoot === null || pageNext.vmBoot?.id !== failedBoot || isPeerSilent(host)) return false;
  return now - last.until < config.timing.stepTimeout;
}

export function volumesRead(host: HostState, event: HostEvent & { kind: "volumes-read" }): void {
  const { vm } = host;
  if (vm.kind !== "booting" || vm.readToken !== event.token) return;
  vm.blocks = [...event.blocks];
  vm.bad = event.bad;
  const [first] = event.bad;
  if (first === undefined) return;
  const session = fetchSession(host);
  note(host, {
    what: "alert",
    code: "bad-block",
    detail: `${event.bad.length} blocks do not match their checksums, the first is ${first.volume}/${first.lba}`,
  });
  if (session === null) {
    host.vm = { kind: "none" };
    // Whoever is not alone boots beside a peer alone, who will have the block: their session is being opened anew.
    if (rightOf(host) === "sole") barLone(host, event.bad);
    return;
  }
  for (const { volume, lba } of event.bad) {
    const key = blockKey(volume, lba);
    // Where the table's entry rotted, and not the block, the peer has the very same bytes.
    const sum = host.mirror.rotten.get(key) ?? sumOf(host.mirror.sumsHere, volume, lba);
    vm.rotten.set(key, sum);
    sendStream(host, session, { kind: "fetch", volume, lba });
  }
}

/** The peer may have a rotten block whole: at par, or as the target that is made equal. */
function fetchSession(host: HostState): OpenSession | null {
  const { session } = host;
  const isSource = session.kind === "open" && session.resync?.side === "source";
  return isSource ? session : parSession(host);
}

/** Nobody could take over from this host, so it does not fall silent: when it meets its peer it tries again. Else an operator may boot the copy as it is. */
function barLone(host: HostState, bad: readonly ReadBlock[]): void {
  host.badBlocks = bad;
  host.barred = { by: "verdict", why: "bad-block" };
}

/** 3.4: the peer's block counts if it is the one that was written here. */
export function takeFetched(
  host: HostState,
  volume: number,
  lba: number,
  block: CopiedBlock | null,
): void {
  const { vm } = host;
  const key = blockKey(volume, lba);
  if (vm.kind !== "booting" || vm.blocks === null || !vm.rotten.has(key)) return;
  if (block === null || block.sum !== vm.rotten.get(key)) vm.lost.add(key);
  else mend(host, vm, { volume, ...block });
  if (vm.lost.size === 0 || vm.lost.size < vm.rotten.size) return;
  giveUpBoot(
    host,
    vm.bad.filter((bad) => vm.lost.has(blockKey(bad.volume, bad.lba))),
  );
}

/** All that the peer has was taken from it; an operator may boot without the rest. */
function giveUpBoot(host: HostState, lost: readonly ReadBlock[]): void {
  host.vm = { kind: "none" };
  if (rightOf(host) === "sole") {
    barLone(host, lost);
    return;
  }
  // When it comes back it is to be made whole: the peer hears what these blocks hold, as after a restart.
  for (const { volume, lba, sum, data } of lost) {
    const written =
      host.mirror.rotten.get(blockKey(volume, lba)) ?? sumOf(host.mirror.sumsHere, volume, lba);
    noteRotten(host, { volume, lba, sum: written, data });
    noteSum(host.mirror.sumsHere, volume, lba, sum);
  }
  rest(host, "bad-block");
}

function mend(host: HostState, vm: BootingVm, { volume, lba, sum, data }: ReadBlock): void {
  const { session } = host;
  const key = blockKey(volume, lba);
  mark(host, "block-repaired");
  noteSum(host.mirror.sumsHere, volume, lba, sum);
  commit(host, [{ op: "block", volume, lba, data, sum }], { kind: "clear" });
  if (session.kind === "open" && session.resync?.side === "source") touch(session.resync, key);
  const at = vm.blocks?.findIndex((own) => own.volume === volume && own.lba === lba) ?? -1;
  // The disk keeps the one, the machine the other.
  if (at !== -1) vm.blocks?.splice(at, 1, { volume, lba, data: data.slice() });
  vm.rotten.delete(key);
}

export function startMachineIfDue(host: HostState): void {
  const { vm } = host;
  if (vm.kind !== "booting" || vm.isStarted || !vm.isPageDurable || vm.blocks === null) return;
  if (vm.rotten.size > 0) {
    // The peer who was asked is gone: another turn decides anew.
    if (fetchSession(host) === null) host.vm = { kind: "none" };
    return;
  }
  vm.isStarted = true;
  const blocks: readonly BootBlock[] = vm.blocks;
  vm.blocks = null;
  emit(host, { kind: "machine-start", vmBoot: vm.vmBoot, blocks, delay: host.config.bootDelay });
}

export function machineReady(host: HostState, event: HostEvent & { kind: "machine-ready" }): void {
  const { vm } = host;
  if (vm.kind !== "booting" || vm.vmBoot.id !== event.vmBoot.id) return;
  invariant(durableFor(host) === 0, "a boot has written nothing before it runs");
  if (host.page.right !== "sole" && !isDirtyEmpty(host)) clearDirty(host);
  startRunning(host, vm.vmBoot);
  const { session } = host;
  if (session.kind === "open") beatNow(host, session);
}

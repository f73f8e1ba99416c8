/**
 * The invariants on the durable contents of a mirrored pair's two disks. Functions are named after
 * the invariants of docs/internals/protocol/invariants.md: `peerCurrent` checks peer-current. A
 * block that is partly written, or has contents that no guest wrote, is torn and must have its
 * intent bit set.
 *
 * The simulator calls these checks, which return the violation or null. The ledger (ledger.ts)
 * knows every write of the guest. An epoch is the writes between two guest flushes. An intent bit
 * marks an extent with writes in flight, and a "cold" extent has it cleared. The dirty map marks
 * blocks that the peer lacks. The page is a host's persisted metadata, in which the right `sole`
 * means standalone. P16, P17 and P20 are rules in docs/internals/protocol/storage.md.
 *
 * A host's `image` is its durable disk contents, and `sum` a block's checksum. A block's versions
 * number the guest's writes to it. A boot is one run of the VM, from its start to its end. A disk
 * `isUntrusted` from when a fault damages or replaces it until it is resynced.
 */

import { BLOCKS_PER_EXTENT, ZERO_BLOCK_SUM } from "../../../../node/core/units.ts";
import { type BlockKey, type Landing, nameOfKey } from "./disk-image.ts";
import type { Submitted } from "./held-writes.ts";
import type { BootLedger, GuestVersion, Ledger } from "./ledger.ts";
import { isVersionOf, UNKNOWN_VERSION } from "./ledger.ts";
import { type Finding, type HostView, isAnyStandalone, rightIn } from "./view.ts";

/** The block's version on this disk: that of the write that it holds, or else by its contents. */
function versionAt(host: HostView, ledger: Ledger, key: BlockKey): number {
  const held = host.writes.at(key);
  if (held === undefined) return versionByContents(host, ledger, key);
  const version = ledger.versionOfWrite(key, host.image.sum(key), held);
  if (version !== UNKNOWN_VERSION && !held.wasCompared) return version;
  return Math.max(version, versionByContents(host, ledger, key));
}

/** A torn block counts as the newest version at the time it tore. */
function versionByContents({ image }: HostView, ledger: Ledger, key: BlockKey): number {
  const sum = image.sumRead(key);
  const version = ledger.versionOf(key, sum);
  const isTorn = version === UNKNOWN_VERSION || image.isTorn(key);
  if (isTorn && image.hasIntent(key)) return Number.MAX_SAFE_INTEGER;
  return Math.max(version, ledger.tornAs(key, sum));
}

/**
 * Records torn blocks when a host dies. Their contents can outlive the intent bit if both disks
 * tore alike or a resync copies them.
 */
export function learnTorn(
  { image, isUntrusted }: HostView,
  ledger: Ledger,
  keys: Iterable<BlockKey>,
): void {
  if (isUntrusted) return;
  for (const key of keys) {
    const sum = image.sum(key);
    if (sum === null || !image.hasIntent(key)) continue;
    if (image.isTorn(key) || ledger.versionOf(key, sum) === UNKNOWN_VERSION) ledger.tear(key, sum);
  }
}

/**
 * Unless a host is standalone, both disks have every completed write or a later one. A standalone
 * host that loses its right through damage does not make its peer current.
 */
export function peerCurrent(
  hosts: readonly HostView[],
  ledger: Ledger,
  completed: ReadonlyMap<BlockKey, number>,
  keys: Iterable<BlockKey>,
): Finding {
  if (isAnyStandalone(hosts)) return null;
  for (const key of keys) {
    const wanted = completed.get(key) ?? 0;
    for (const host of hosts) {
      if (host.isUntrusted || host.isOutdated === true) continue;
      const found = versionAt(host, ledger, key);
      if (found >= wanted) continue;
      return `${host.name} holds version ${found} of ${nameOfKey(key)}, version ${wanted} is complete`;
    }
  }
  return null;
}

/** Every differing block is covered by an intent or by the standalone host's dirty map. */
export function noSilentDivergence(hosts: readonly HostView[], keys: Iterable<BlockKey>): Finding {
  const [low, high] = hosts;
  if (low === undefined || high === undefined) return null;
  if (rightIn(low) === "sole" && rightIn(high) === "sole") return null;
  if (low.isUntrusted || high.isUntrusted) return null;
  for (const key of keys) {
    if (low.image.hasIntent(key) || high.image.hasIntent(key)) continue;
    const isMarked = hosts.some((host) => rightIn(host) === "sole" && host.image.hasDirty(key));
    if (isMarked || readsEqual(hosts, key)) continue;
    return `${nameOfKey(key)} differs but is not marked for resync`;
  }
  return null;
}

/** A torn first write is never read, so it is not a difference. */
export function readsEqual(hosts: readonly HostView[], key: BlockKey): boolean {
  const [sum, ...others] = hosts.map(({ image }) => image.sumRead(key));
  return others.every((other) => other === sum);
}

/** A block is written only after its intent bit, or its resync source's dirty bit, is durable. */
export function intentFirst(
  host: HostView,
  hosts: readonly HostView[],
  keys: readonly BlockKey[],
): Finding {
  const { name, image, isUntrusted } = host;
  const page = image.page();
  const source =
    page?.copy === "inconsistent"
      ? hosts.find((other) => other !== host && rightIn(other) === "sole")
      : undefined;
  // A snapshot from an earlier resync, a quarantined disk, or one that lost both pages, is copied
  // in full. Its startup seals torn blocks.
  const isFromEarlierResync =
    source !== undefined && page?.resyncFrom?.id !== source.image.page()?.gen?.id;
  const isQuarantined = page?.copy === "inconsistent" && page.resyncFrom === null;
  if (isUntrusted && (page === null || isQuarantined || isFromEarlierResync)) return null;
  const cold = keys.find((key) => !image.hasIntent(key) && source?.image.hasDirty(key) !== true);
  return cold === undefined
    ? null
    : `${name} writes ${nameOfKey(cold)} before its intent is durable`;
}

/**
 * An intent bit is cleared only when both disks match in its extent (P16). Newer writes that only
 * the peer has are covered by the peer's bits.
 */
export function clearedWhenEqual(
  host: HostView,
  hosts: readonly HostView[],
  ledger: Ledger,
  cleared: { readonly cold: readonly BlockKey[]; readonly differing: ReadonlySet<BlockKey> },
): Finding {
  if (isAnyStandalone(hosts) || hosts.some(({ isUntrusted }) => isUntrusted)) return null;
  const isCold = (key: BlockKey): boolean =>
    cleared.cold.some((first) => key >= first && key < first + BLOCKS_PER_EXTENT);
  const isNewerThere = (key: BlockKey): boolean =>
    hosts.some(
      (other) =>
        other.image.hasIntent(key) && versionAt(other, ledger, key) > versionAt(host, ledger, key),
    );
  for (const key of cleared.differing) {
    if (isCold(key) && !isNewerThere(key) && !readsEqual(hosts, key))
      return `${host.name} clears its intent for ${nameOfKey(key)}, which differs`;
  }
  return null;
}

/** When a copy becomes a resync target, the source's dirty map covers its intents (P20). */
export function mapsJoined(
  host: HostView,
  hosts: readonly HostView[],
  cold: readonly BlockKey[],
): Finding {
  const source = hosts.find((other) => other !== host && rightIn(other) === "sole");
  const lost = cold.find((key) => source?.image.hasDirty(key) !== true);
  return lost === undefined
    ? null
    : `${host.name} clears its intent for the extent of ${nameOfKey(lost)}, which its source has not marked`;
}

/**
 * A standalone host completes a write once it is durable, and marked dirty or on the peer's disk.
 */
export function dirtyBeforeAck(
  host: HostView,
  peer: HostView,
  ledger: Ledger,
  write: GuestVersion,
): Finding {
  const { key, index } = write;
  if (versionAt(host, ledger, key) < index) {
    return `${host.name} completes a write of ${nameOfKey(key)} that its disk lacks`;
  }
  // The handshake's digests find the differences of a damaged or replaced copy.
  if (peer.isUntrusted || host.image.hasDirty(key) || versionAt(peer, ledger, key) >= index)
    return null;
  return `${host.name} is standalone and completes a write of ${nameOfKey(key)} without marking it dirty`;
}

/** For each boot, the number of its writes that one disk holds without a gap. */
export type Reach = Map<string, number>;

/**
 * A bootable disk with a write of one epoch has all writes of earlier epochs, or later versions.
 */
export function epochOrder(
  host: HostView,
  ledger: Ledger,
  reach: Reach,
  landed: Iterable<BlockKey>,
): Finding {
  if (!isBootable(host)) return null;
  for (const key of landed) {
    const sum = host.image.sum(key);
    if (sum === null || host.image.isTorn(key)) continue;
    const held = host.writes.at(key);
    const write = held?.wasCompared === false ? held : undefined;
    const missing = missingBefore(host, ledger, reach, { key, sum, write });
    // Bytes without a checksum entry are never read.
    if (missing === null || host.image.sumRead(key) !== sum) continue;
    return `${host.name} holds epoch ${missing.epoch} and lacks ${describe(missing.write)}`;
  }
  return null;
}

/** A block is written only after all earlier epochs are durable on that disk. */
export function epochSubmitted(
  host: HostView,
  ledger: Ledger,
  reach: Reach,
  blocks: readonly Submitted[],
): Finding {
  if (!isBootable(host)) return null;
  for (const block of blocks) {
    const missing = missingBefore(host, ledger, reach, block);
    if (missing === null) continue;
    return `${host.name} submits a write of epoch ${missing.epoch} before ${describe(missing.write)} is durable`;
  }
  return null;
}

/**
 * If a block reverts to an older version, the disk has nothing from epochs after the lost write.
 */
export function epochKept(
  host: HostView,
  ledger: Ledger,
  { blocks, before }: Pick<Landing, "blocks" | "before">,
): Finding {
  if (!isBootable(host)) return null;
  for (const [at, key] of blocks.entries()) {
    const version = versionAt(host, ledger, key);
    if (version < 0 || ledger.versionOf(key, before[at] ?? null) <= version) continue;
    const lost = ledger.version(key, version + 1);
    const later = lost === undefined ? null : laterThan(lost, host, ledger);
    if (lost === undefined || later === null) continue;
    return `${host.name} holds epoch ${later.epoch} and lacks ${describe(lost)} again`;
  }
  return null;
}

/**
 * Finds a write on the disk from the same boot as `lost`, but from a later epoch. A block that had
 * the same contents before does not show that the later write arrived. Every block starts as zeros.
 */
function laterThan(lost: GuestVersion, host: HostView, ledger: Ledger): GuestVersion | null {
  const boot = ledger.boot(lost.boot);
  for (let number = boot?.count ?? 0; number > lost.number; number -= 1) {
    const write = boot?.write(number);
    if (write === undefined || write.epoch <= lost.epoch) return null;
    if (versionAt(host, ledger, write.key) !== write.index) continue;
    const isEarlier = (other: GuestVersion): boolean =>
      other.boot === lost.boot ? other.epoch <= lost.epoch : other.index < write.index;
    const isRepeat =
      write.sum === ZERO_BLOCK_SUM || ledger.versionsWith(write.key, write.sum).some(isEarlier);
    if (!isRepeat) return write;
  }
  return null;
}

/**
 * A disk's applied record counts the writes of a boot that it holds. The disk must have them all,
 * because only later ones are resent (P17).
 * @param landed blocks that may have reverted; with `isApplied`, the record itself is new
 */
export function appliedTrue(
  host: HostView,
  ledger: Ledger,
  reach: Reach,
  { isApplied, blocks }: Pick<Landing, "isApplied" | "blocks">,
): Finding {
  const applied = host.image.applied();
  if (applied === null || !isBootable(host)) return null;
  const boot = ledger.boot(applied.boot);
  if (boot === null || host.image.page()?.vmBoot?.id !== applied.boot) return null;
  const reached = isApplied ? advance(host, boot, ledger, reach) : applied.number;
  const write = reached < applied.number ? boot.write(reached + 1) : undefined;
  const lost =
    write?.key ??
    blocks.find(
      (key) =>
        versionAt(host, ledger, key) < ledger.versionAmong(key, applied.boot, applied.number),
    );
  if (lost === undefined) return null;
  return `${host.name} records ${applied.number} writes as applied but holds an older ${nameOfKey(lost)}`;
}

/** A resync target receives blocks in any order and is never booted. */
export function isBootable({ image, isUntrusted }: HostView): boolean {
  if (isUntrusted) return false;
  const copy = image.page()?.copy;
  return copy === "in-sync" || copy === "ahead";
}

function describe({ key, epoch }: GuestVersion): string {
  return `${nameOfKey(key)} of epoch ${epoch}`;
}

interface Missing {
  readonly epoch: number;
  readonly write: GuestVersion;
}

/** Finds a missing write of an earlier epoch, for every version that the block can be. */
function missingBefore(
  host: HostView,
  ledger: Ledger,
  reach: Reach,
  { key, sum, write }: Submitted,
): Missing | null {
  if (ledger.tornAs(key, sum) !== UNKNOWN_VERSION) return null;
  const [newest, ...others] = ledger
    .versionsWith(key, sum)
    .filter((version) => write === undefined || isVersionOf(version, write));
  const missing = missingOf(host, ledger, reach, newest);
  if (missing === null) return null;
  return others.some((one) => missingOf(host, ledger, reach, one) === null) ? null : missing;
}

/** The first write of an earlier epoch of the same boot that is not on the disk. */
function missingOf(
  host: HostView,
  ledger: Ledger,
  reach: Reach,
  version: GuestVersion | undefined,
): Missing | null {
  const boot = version === undefined ? null : ledger.boot(version.boot);
  if (version === undefined || boot === null) return null;
  const reached = advance(host, boot, ledger, reach);
  const write = reached < boot.epochEnd(version.epoch - 1) ? boot.write(reached + 1) : undefined;
  return write === undefined ? null : { epoch: version.epoch, write };
}

function advance(host: HostView, boot: BootLedger, ledger: Ledger, reach: Reach): number {
  let reached = Math.max(reach.get(boot.id) ?? 0, boot.forgotten);
  for (;;) {
    const next = boot.write(reached + 1);
    if (next === undefined || versionAt(host, ledger, next.key) < next.index) break;
    reached += 1;
  }
  reach.set(boot.id, reached);
  return reached;
}

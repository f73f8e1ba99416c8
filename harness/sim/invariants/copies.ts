/**
 * peer-current, no-silent-divergence, intent-first, cleared-when-equal, maps-joined, dirty-before-ack, epoch-order, applied-true: judged from what has landed on the disks. A block whose
 * content no guest ever wrote is torn: a later write of it was under way when the power failed, which its intent bit must say.
 */

import { BLOCKS_PER_EXTENT } from "../../../node/core/units.ts";
import { type BlockKey, type Landing, nameOfKey } from "./disk-image.ts";
import type { BootLedger, GuestVersion, Ledger } from "./ledger.ts";
import { UNKNOWN_VERSION } from "./ledger.ts";
import { type Finding, type HostLook, isSomebodySole, rightIn } from "./look.ts";

/** Version of the block on this disk; a torn one counts as the latest, and its copy at the other host as the latest of then. */
export function versionAt({ image }: HostLook, ledger: Ledger, key: BlockKey): number {
  const sum = image.sum(key);
  const version = ledger.versionOf(key, sum);
  if (version !== UNKNOWN_VERSION) return version;
  return image.hasIntent(key) ? Number.MAX_SAFE_INTEGER : ledger.tornAs(key, sum);
}

/**
 * A host died. Both disks may be torn alike, or one is made equal to the other: then no intent bit says so any more, and the content stays until the guest writes
 * the block again.
 */
export function learnTorn(
  { image, isForeign }: HostLook,
  ledger: Ledger,
  keys: Iterable<BlockKey>,
): void {
  if (isForeign) return;
  for (const key of keys) {
    const sum = image.sum(key);
    if (sum === null || !image.hasIntent(key)) continue;
    if (ledger.versionOf(key, sum) === UNKNOWN_VERSION) ledger.tear(key, sum);
  }
}

/** Neither host is `sole`: both disks hold every completed write of these blocks, or a later one over it. */
export function peerCurrent(
  hosts: readonly HostLook[],
  ledger: Ledger,
  completed: ReadonlyMap<BlockKey, number>,
  keys: Iterable<BlockKey>,
): Finding {
  if (isSomebodySole(hosts)) return null;
  for (const key of keys) {
    const wanted = completed.get(key) ?? 0;
    for (const host of hosts) {
      if (host.isForeign) continue;
      const found = versionAt(host, ledger, key);
      if (found >= wanted) continue;
      return `${host.name} holds version ${found} of ${nameOfKey(key)}, version ${wanted} is complete`;
    }
  }
  return null;
}

/** A block that differs lies in an intent extent of either host, or the host that is `sole` has marked it. */
export function noSilentDivergence(hosts: readonly HostLook[], keys: Iterable<BlockKey>): Finding {
  const [low, high] = hosts;
  if (low === undefined || high === undefined) return null;
  if (rightIn(low) === "sole" && rightIn(high) === "sole") return null;
  if (low.isForeign || high.isForeign) return null;
  for (const key of keys) {
    if (low.image.hasIntent(key) || high.image.hasIntent(key)) continue;
    const isMarked = hosts.some((host) => rightIn(host) === "sole" && host.image.hasDirty(key));
    if (isMarked || isReadAlike(hosts, key)) continue;
    return `${nameOfKey(key)} differs but is not marked for resync`;
  }
  return null;
}

/** No host reads what a first write that the power failure tore has left, so it makes no difference. */
function isReadAlike(hosts: readonly HostLook[], key: BlockKey): boolean {
  const [sum, ...others] = hosts.map(({ image }) => image.sumRead(key));
  return others.every((other) => other === sum);
}

/** A block is given to the disk only when the bit of its extent is durable there, or at a target the dirty bit of its source. */
export function intentFirst(
  host: HostLook,
  hosts: readonly HostLook[],
  keys: readonly BlockKey[],
): Finding {
  const { name, image, isForeign } = host;
  const page = image.page();
  const source =
    page?.copy === "inconsistent"
      ? hosts.find((other) => other !== host && rightIn(other) === "sole")
      : undefined;
  // An image from amid a resync whose source has gone on since, or a disk that lied and lost both pages: all of it is copied anew. Its start seals what the power failure had torn.
  const isOfThePast = source !== undefined && page?.resyncFrom?.id !== source.image.page()?.gen?.id;
  if (isForeign && (page === null || isOfThePast)) return null;
  const cold = keys.find((key) => !image.hasIntent(key) && source?.image.hasDirty(key) !== true);
  return cold === undefined
    ? null
    : `${name} writes ${nameOfKey(cold)} before its intent is durable`;
}

/**
 * An intent bit is cleared when both disks hold the same in its extent, whatever the other host's bits say (P16). Only what the other host has got since, and this disk not
 * yet, is that one's to remember.
 */
export function clearedWhenEqual(
  host: HostLook,
  hosts: readonly HostLook[],
  ledger: Ledger,
  cleared: { readonly cold: readonly BlockKey[]; readonly differing: ReadonlySet<BlockKey> },
): Finding {
  if (isSomebodySole(hosts) || hosts.some(({ isForeign }) => isForeign)) return null;
  const isCold = (key: BlockKey): boolean =>
    cleared.cold.some((first) => key >= first && key < first + BLOCKS_PER_EXTENT);
  const isNewerThere = (key: BlockKey): boolean =>
    hosts.some(
      (other) =>
        other.image.hasIntent(key) && versionAt(other, ledger, key) > versionAt(host, ledger, key),
    );
  for (const key of cleared.differing) {
    if (isCold(key) && !isNewerThere(key) && !isReadAlike(hosts, key))
      return `${host.name} clears its intent for ${nameOfKey(key)}, which differs`;
  }
  return null;
}

/** When a copy becomes a target, the intents that it forgets are in the dirty map of its source (P20). */
export function mapsJoined(
  host: HostLook,
  hosts: readonly HostLook[],
  cold: readonly BlockKey[],
): Finding {
  const source = hosts.find((other) => other !== host && rightIn(other) === "sole");
  const lost = cold.find((key) => source?.image.hasDirty(key) !== true);
  return lost === undefined
    ? null
    : `${host.name} clears its intent for the extent of ${nameOfKey(lost)}, which its source has not marked`;
}

/** A write completes at a host that is `sole` when it is durable here, and marked here or durable at the peer. */
export function dirtyBeforeAck(
  host: HostLook,
  peer: HostLook,
  ledger: Ledger,
  write: GuestVersion,
): Finding {
  const { key, index } = write;
  if (versionAt(host, ledger, key) < index) {
    return `${host.name} completes a write of ${nameOfKey(key)} that its disk lacks`;
  }
  // A copy that was spoilt or exchanged is known by its digests.
  if (peer.isForeign || host.image.hasDirty(key) || versionAt(peer, ledger, key) >= index)
    return null;
  return `${host.name} is standalone and completes a write of ${nameOfKey(key)} without marking it dirty`;
}

/** How far each boot's writes are on one disk without a gap. */
export type Reach = Map<string, number>;

/** A write of one epoch on a disk that may boot: everything of the epochs before is there too, or something later over it. */
export function epochOrder(
  host: HostLook,
  ledger: Ledger,
  reach: Reach,
  landed: Iterable<BlockKey>,
): Finding {
  if (!isBootable(host)) return null;
  for (const key of landed) {
    const missing = missingBefore(host, ledger, reach, { key, sum: host.image.sum(key) });
    if (missing === null) continue;
    return `${host.name} holds epoch ${missing.epoch} and lacks ${describe(missing.write)}`;
  }
  return null;
}

/** The other half of the rule: a block is given to the disk only when all epochs before its own are durable there. */
export function epochGiven(
  host: HostLook,
  ledger: Ledger,
  reach: Reach,
  blocks: readonly { readonly key: BlockKey; readonly sum: number }[],
): Finding {
  if (!isBootable(host)) return null;
  for (const block of blocks) {
    const missing = missingBefore(host, ledger, reach, block);
    if (missing === null) continue;
    return `${host.name} submits a write of epoch ${missing.epoch} before ${describe(missing.write)} is durable`;
  }
  return null;
}

/** And the other way round: when a block goes back to an older version of its content, nothing of an epoch after the lost write may be there. */
export function epochKept(
  host: HostLook,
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

/** A write of the same boot and a later epoch that is what its block holds. */
function laterThan(lost: GuestVersion, host: HostLook, ledger: Ledger): GuestVersion | null {
  const boot = ledger.boot(lost.boot);
  for (let number = boot?.count ?? 0; number > lost.number; number -= 1) {
    const write = boot?.write(number);
    if (write === undefined || write.epoch <= lost.epoch) return null;
    if (versionAt(host, ledger, write.key) === write.index) return write;
  }
  return null;
}

/**
 * What the disk's record counts is on the disk, or something later over it: whoever runs the VM sends again only what lies above (P17).
 *
 * @param landed blocks that may have gone back; with `isApplied` the record itself is new
 */
export function appliedTrue(
  host: HostLook,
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

/** A target in resync takes blocks in any order: nobody boots it. */
export function isBootable({ image, isForeign }: HostLook): boolean {
  if (isForeign) return false;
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

/** A write of an earlier epoch that is not on the disk, whichever of the writes with the block's content this one is. */
function missingBefore(
  host: HostLook,
  ledger: Ledger,
  reach: Reach,
  { key, sum }: { readonly key: BlockKey; readonly sum: number | null },
): Missing | null {
  const newest = ledger.version(key, ledger.versionOf(key, sum));
  const missing = missingOf(host, ledger, reach, newest);
  if (missing === null) return null;
  const others = ledger.versionsWith(key, sum).slice(1);
  return others.some((one) => missingOf(host, ledger, reach, one) === null) ? null : missing;
}

/** The first write of an earlier epoch of the same boot that is not on the disk. */
function missingOf(
  host: HostLook,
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

function advance(host: HostLook, boot: BootLedger, ledger: Ledger, reach: Reach): number {
  let reached = Math.max(reach.get(boot.id) ?? 0, boot.forgotten);
  for (;;) {
    const next = boot.write(reached + 1);
    if (next === undefined || versionAt(host, ledger, next.key) < next.index) break;
    reached += 1;
  }
  reach.set(boot.id, reached);
  return reached;
}

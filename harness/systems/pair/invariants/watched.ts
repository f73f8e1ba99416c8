/**
 * The state that `RuleWatch` (rule-watch.ts) keeps for each simulated host, and the helpers that
 * update it. A boot is one lifetime of the VM's memory, and the ledger records its guest writes.
 */

import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import { ZERO_BLOCK_SUM } from "../../../../node/core/units.ts";
import type { Micros } from "../../../record/types.ts";
import type { DiskSource } from "../../../rig/rig.ts";
import { type Reach, readsEqual } from "./copies.ts";
import { DamageWatch } from "./damage.ts";
import { type BlockKey, DiskImage, keyOf } from "./disk-image.ts";
import { HeldWrites, type Submitted } from "./held-writes.ts";
import type { GuestVersion, Ledger } from "./ledger.ts";
import { MaskedDisk } from "./masked-disk.ts";
import { UnexplainedDamage } from "./unexplained-damage.ts";
import type { HostView, PairView } from "./view.ts";

export interface ObservedHost extends Pick<HostView, "name" | "clock"> {
  /** Null while no process runs. */
  core(): { peek(): HostPeek } | null;
  disk(): DiskSource;
}

export interface Watched extends HostView {
  isUntrusted: boolean;
  isOutdated: boolean;
  /** Its disk was damaged or replaced at some time in this run. */
  wasDamaged: boolean;
  readonly host: ObservedHost;
  readonly disk: MaskedDisk;
  readonly damage: DamageWatch;
  readonly unexplained: UnexplainedDamage;
  readonly writes: HeldWrites;
  peek: HostView["peek"];
  image: HostView["image"];
  /** For each boot, how many of its writes this disk holds without a gap. */
  readonly reach: Reach;
  /** Blocks about to be repaired. See `noteRepairs`. */
  readonly repairs: Set<BlockKey>;
  /** The highest write of `boot` that the host has completed. */
  completed: number;
  boot: string | null;
}

export function watch(host: ObservedHost): Watched {
  const { name, clock } = host;
  const disk = new MaskedDisk(() => host.disk());
  const damage = new DamageWatch(name);
  const image = new DiskImage(disk.source());
  const reach: Reach = new Map();
  const nothing = { peek: null, reach, completed: 0, boot: null, isUntrusted: false };
  return {
    host,
    name,
    clock,
    disk,
    damage,
    unexplained: new UnexplainedDamage(name),
    image,
    writes: new HeldWrites(),
    repairs: new Set(),
    wasDamaged: false,
    isOutdated: false,
    ...nothing,
  };
}

/**
 * A `PairView` whose `now` follows the clock. It is a class, because V8 is slow with many object
 * literals that each define an accessor.
 */
export class LiveView implements PairView {
  readonly hosts: PairView["hosts"];
  readonly record: PairView["record"];
  readonly #now: () => Micros;

  constructor(hosts: PairView["hosts"], now: () => Micros, record: PairView["record"]) {
    this.#now = now;
    this.hosts = hosts;
    this.record = record;
  }

  get now(): Micros {
    return this.#now();
  }
}

/**
 * The blocks of a commit that the host has just requested. A commit of guest writes also has the
 * applied record, which names their boot.
 * @param idOf maps that boot to its id in the ledger
 */
export function blocksOf(
  { host }: Watched,
  ops: readonly DiskOp[],
  idOf: (boot: string) => string,
): readonly Submitted[] {
  const applied = ops.find((op) => op.op === "applied");
  const boot = applied === undefined ? undefined : idOf(applied.boot);
  const round = boot === undefined ? [] : (host.core()?.peek().round ?? []);
  const numbers = new Map(round.map(({ volume, lba, number }) => [keyOf(volume, lba), number]));
  return ops
    .filter((op) => op.op === "block")
    .map(({ volume, lba, sum }) => {
      const key = keyOf(volume, lba);
      const number = numbers.get(key);
      const write = boot === undefined || number === undefined ? undefined : { boot, number };
      return { key, sum, write };
    });
}

/**
 * Notes which of the blocks about to be written are repairs. A repair writes the peer's durable
 * data to a damaged copy that is in sync or standalone, and under a standalone VM only over a bad
 * block. If only the checksum was damaged, both disks hold that data already. A repair cannot make
 * the copies differ, so it needs no bit in the write-intent log.
 */
export function noteRepairs(
  host: Watched,
  hosts: readonly Watched[],
  blocks: readonly Submitted[],
): void {
  const copy = host.image.page()?.copy;
  if (copy !== "in-sync" && copy !== "ahead") return;
  const isUnderVm = copy === "ahead" && host.peek?.running === true;
  const peer = hosts.find((other) => other !== host);
  for (const { key, sum } of blocks) {
    // A garbled checksum entry may belong to a block that was never written.
    const holdsIt = ({ image }: Watched): boolean => (image.sum(key) ?? ZERO_BLOCK_SUM) === sum;
    const isDamaged = host.isUntrusted || (host.wasDamaged && holdsIt(host));
    if (!isDamaged || peer === undefined || !holdsIt(peer)) continue;
    if (!isUnderVm || host.image.isBad(key)) host.repairs.add(key);
  }
}

export function wasForced({ image }: HostView): boolean {
  const kind = image.page()?.gen?.kind;
  return kind === "forced" || kind === "damaged";
}

/** Compares `blocks` on both disks, and adds each to `differing` or removes it. */
export function compareCopies(
  [low, high]: readonly Watched[],
  blocks: Iterable<BlockKey>,
  differing: Set<BlockKey>,
): void {
  for (const key of blocks) {
    // Unwritten blocks read as zeros.
    const one = low?.image.sum(key) ?? ZERO_BLOCK_SUM;
    const other = high?.image.sum(key) ?? ZERO_BLOCK_SUM;
    if (one === other) differing.delete(key);
    else differing.add(key);
  }
}

/**
 * Trusts a damaged copy again. Call it only while the disks match. The copy's host must have opened
 * it first, because reverted intents can overwrite newer blocks with older ones. Its blocks must
 * also read the same, which bytes without their checksum entry do not.
 */
export function adoptEqualCopies(hosts: readonly Watched[]): void {
  if (hosts.every(({ isUntrusted }) => isUntrusted)) return;
  for (const host of hosts.filter(({ isUntrusted }) => isUntrusted)) {
    const isOpened = host.host.core() !== null;
    if (!isOpened || host.image.page()?.copy !== "in-sync") continue;
    if ([...host.image.blocks()].every((key) => readsEqual(hosts, key))) host.isUntrusted = false;
  }
}

/** The writes of a boot up to `to` that the host had not completed before. */
export function takeCompleted(
  host: Watched,
  ledger: Ledger,
  boot: string,
  to: number,
): readonly GuestVersion[] {
  const bootLedger = ledger.boot(boot);
  if (bootLedger === null) return [];
  if (host.boot !== boot) host.completed = 0;
  host.boot = boot;
  const writes: GuestVersion[] = [];
  for (let number = host.completed + 1; number <= to; number += 1) {
    const write = bootLedger.write(number);
    if (write !== undefined) writes.push(write);
  }
  host.completed = Math.max(host.completed, to);
  return writes;
}

/** The writes and versions that the ledger must keep for these hosts. */
export function retentionOf(hosts: readonly Watched[]): Parameters<Ledger["forget"]>[0] {
  return {
    writesAbove: (boot) => {
      const completed = hosts.map((host) => (host.boot === boot ? host.completed : 0));
      const reached = hosts.map(({ reach }) => reach.get(boot) ?? Number.MAX_SAFE_INTEGER);
      return Math.min(Math.max(...completed), ...reached);
    },
    isHeld: (key, sum) => hosts.some(({ image }) => image.sum(key) === sum),
  };
}

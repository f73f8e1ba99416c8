/** Hand-built states of a pair and its guest's writes, as input for the invariants. */

import { type BlockKey, keyOf } from "../../../harness/systems/pair/invariants/disk-image.ts";
import { HeldWrites } from "../../../harness/systems/pair/invariants/held-writes.ts";
import { Ledger } from "../../../harness/systems/pair/invariants/ledger.ts";
import { RuleWatch } from "../../../harness/systems/pair/invariants/rule-watch.ts";
import type { HostView, PairView } from "../../../harness/systems/pair/invariants/view.ts";
import type { Watch } from "../../../harness/systems/pair/invariants/watch.ts";
import { sumOfBlock } from "../../../node/core/block-sum.ts";
import {
  type Arbiter,
  blankPage,
  type CopyState,
  type Page,
  type Right,
} from "../../../node/core/disk/page.ts";
import type { Generation, RandomId } from "../../../node/core/identity.ts";
import type { GuestWrite, MachineResult } from "../../../node/core/machine/entry.ts";
import type { HostPeek } from "../../../node/core/pair/host/peek.ts";
import type { QuorumRecord } from "../../../node/core/quorum/messages.ts";
import { BLOCK_SIZE, ZERO_BLOCK_SUM } from "../../../node/core/units.ts";

export const GEN: Generation = { n: 3, id: "3".repeat(32), kind: "joint", by: "a" };
export const NEXT: Generation = { n: 4, id: "4".repeat(32), kind: "alone", by: "b" };
export const BOOT = { id: "b".repeat(32), n: 1 };
export const X = keyOf(0, 7);
export const Y = keyOf(0, 8);

export interface Forged {
  readonly right?: Right;
  readonly copy?: CopyState;
  readonly gen?: Generation;
  readonly parent?: Generation;
  readonly resyncFrom?: Generation;
  readonly arbiter?: Arbiter | null;
  /** The boot whose writes the copy holds, and how many its applied record counts. */
  readonly applied?: { readonly boot: RandomId; readonly number: number };
  readonly peek?: Partial<HostPeek> | null;
  readonly sums?: Readonly<Record<BlockKey, number>>;
  /** Blocks that fail their checksum, and those beyond the end of the file. */
  readonly bad?: readonly BlockKey[];
  readonly cutOff?: readonly BlockKey[];
  /** Blocks without a checksum entry. */
  readonly unwritten?: readonly BlockKey[];
  readonly intents?: readonly BlockKey[];
  readonly dirty?: readonly BlockKey[];
}

export const ARBITER: Arbiter = { service: "q1", instance: "1".repeat(32), counter: 1 };

export function pageOf(forged: Forged): Page {
  const { right = "open", copy = "in-sync", gen = GEN, parent = null } = forged;
  const { arbiter = ARBITER, applied, resyncFrom = null } = forged;
  const vmBoot = applied === undefined ? null : { id: applied.boot, n: 1 };
  const blank = blankPage({ cluster: "c", vm: "vm1", volumes: [{ id: 0, blocks: 64 }] });
  return { ...blank, right, copy, gen, parent, arbiter, vmBoot, resyncFrom };
}

export function look(name: string, forged: Forged = {}): HostView {
  const page = pageOf(forged);
  const image: HostView["image"] = {
    page: () => page,
    applied: () => forged.applied ?? null,
    countBlocks: () => 0,
    hasIntent: (key) => forged.intents?.includes(key) ?? false,
    hasDirty: (key) => forged.dirty?.includes(key) ?? false,
    sum: (key) => forged.sums?.[key] ?? null,
    sumRead: (key) =>
      forged.unwritten?.includes(key) === true
        ? ZERO_BLOCK_SUM
        : (forged.sums?.[key] ?? ZERO_BLOCK_SUM),
    isTorn: () => false,
    isBad: (key) => forged.bad?.includes(key) ?? false,
    isCutOff: (key) => forged.cutOff?.includes(key) ?? false,
    blocksIn: () => [],
    blocks: () => forged.bad ?? [],
    land: () => ({
      isPage: false,
      isApplied: false,
      isCleared: false,
      cold: [],
      blocks: [],
      before: [],
    }),
  };
  const peek: HostPeek = {
    corrupt: { count: 0, list: () => [], has: () => false },
    hasOwnDisk: true,
    isVerifyingDisk: false,
    checksumsOf: () => [],
    guestChecksumsOf: () => [],
    page,
    pageNext: page,
    right: page.right,
    copy: page.copy,
    running: false,
    vmBoot: null,
    servingGen: null,
    lastEntry: 0,
    leaseUntil: null,
    promiseUntil: 0,
    session: null,
    durable: 0,
    round: [],
    completed: 0,
    hasPendingWrites: false,
    intents: new Map(),
    derived: "duplex",
    barred: null,
    isClaiming: false,
    isDetached: false,
    isBackingOff: false,
    follower: null,
    commitsUnderWay: 0,
    lockstep: null,
    mayAcceptInput: () => false,
    ...forged.peek,
  };
  const read = (at: number): number => at / 1_000;
  const clock = { read, when: (instant: number) => instant * 1_000, wall: read };
  const view = { name, clock, image, writes: new HeldWrites(), isUntrusted: false };
  return { ...view, peek: forged.peek === null ? null : peek };
}

export function pair(
  low: Forged,
  high: Forged,
  more: { now?: number; record?: QuorumRecord } = {},
): PairView {
  const { now = 1_000_000, record } = more;
  return { now, hosts: [look("a", low), look("b", high)], record: () => record ?? null };
}

/** Watches all invariants of a pair that has no hosts yet, and reports violations to `found`. */
export function watchFor(found: (name: string, detail: string) => void, mayFlip = false): Watch {
  return new RuleWatch({
    now: () => 0,
    hosts: () => [],
    record: () => null,
    stepUs: 100,
    mayFlip: () => mayFlip,
    maySplit: false,
    isCompared: false,
    violated: found,
  });
}

export const RUNS = { running: true, vmBoot: BOOT, mayAcceptInput: () => true };

export const data = (value: number): Uint8Array => new Uint8Array(BLOCK_SIZE).fill(value);
export const sumOf = (value: number): number => sumOfBlock(data(value));

export function write(number: number, epoch: number, key: BlockKey, value: number): GuestWrite {
  const bytes = data(value);
  return { number, epoch, cause: 1, volume: 0, lba: key, data: bytes, sum: sumOfBlock(bytes) };
}

/**
 * X is written in epoch 1, Y in epoch 2, and X again in epoch 3. The output after epoch 2
 * acknowledges the first two writes.
 */
export const NOTHING_DONE: MachineResult = {
  exec: 1,
  writes: [],
  flushes: 0,
  outputs: [],
  receives: [],
  ended: [],
  timerAt: null,
  trap: null,
  chains: [],
  pages: [],
};

export function ledger(): Ledger {
  const book = new Ledger();
  const result: MachineResult = {
    ...NOTHING_DONE,
    writes: [write(1, 1, X, 1), write(2, 2, Y, 2), write(3, 3, X, 3)],
    flushes: 3,
    outputs: [
      { session: 1, position: 1, what: "data", bytes: data(0).slice(0, 4), cause: 1, barrier: 2 },
    ],
  };
  book.begin(BOOT);
  book.execute(BOOT, result);
  return book;
}

export const OUTPUT = {
  session: 2,
  position: 0,
  what: "accept",
  bytes: new Uint8Array(0),
  cause: 1,
  barrier: 0,
} as const;

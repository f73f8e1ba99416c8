/**
 * Runs the simulator's invariants on the scripted world. They read formatted disks, but the world's
 * disks are plain objects. So each host has a shadow disk, to which the real store writes every
 * commit. A violation throws.
 */

import { crc32 } from "node:zlib";
import type { LandedRange } from "../../../../harness/bed/sim/disk.ts";
import { SparseBytes } from "../../../../harness/bed/sim/sparse-bytes.ts";
import { RuleWatch } from "../../../../harness/systems/pair/invariants/rule-watch.ts";
import type { RuleName } from "../../../../harness/systems/pair/invariants/rules.ts";
import type { Watch } from "../../../../harness/systems/pair/invariants/watch.ts";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import { createStore, type DiskStore } from "../../../../node/core/disk/store.ts";
import type { VmBoot } from "../../../../node/core/identity.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { MachineResult } from "../../../../node/core/machine/entry.ts";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { QuorumService } from "../../../../node/core/quorum/service.ts";
import { apply } from "./world-disk.ts";
import { type Disk, HOSTS, type Host, SERVICES, VOLUMES, type World } from "./world-state.ts";

/** The longest protocol step, as in the simulator. */
const STEP_US = 2_500_000;

/**
 * An operator who forces a boot overrides which host may serve, and may give up acknowledged
 * writes.
 */
const VOID_AFTER_FORCE = ["one-right", "one-grant", "no-lost-ack", "peer-current"] as const;
/** The shadow disk has valid checksums, so the invariants cannot tell that a block is corrupt. */
const VOID_AFTER_CORRUPTION = [
  "intent-first",
  "no-lost-ack",
  "peer-current",
  "epoch-order",
] as const;

const byWorld = new WeakMap<World, WorldInvariants>();

export function invariantsOf(world: World): WorldInvariants {
  const known = byWorld.get(world) ?? new WorldInvariants(world);
  byWorld.set(world, known);
  return known;
}

/** For a test that breaks an assumption of these invariants on purpose. */
export function allowViolations(world: World, ...rules: readonly RuleName[]): void {
  for (const rule of rules) invariantsOf(world).allowed.add(rule);
}

class WorldInvariants {
  readonly watch: Watch;
  readonly allowed = new Set<RuleName>();
  readonly #world: World;
  readonly #shadows = { a: new ShadowDisk("a"), b: new ShadowDisk("b") };
  readonly #records = new WeakMap<QuorumService, readonly QuorumRecord[]>();

  /** The test has made a machine trap, or report a wrong checksum. */
  #hasDiverged = false;

  constructor(world: World) {
    this.#world = world;
    const now = (): number => 1_000 * world.now;
    const clock = {
      read: (at: number) => (at === now() ? world.now : at / 1_000),
      when: (instant: number) => 1_000 * instant,
    };
    this.watch = new RuleWatch({
      now,
      hosts: () =>
        HOSTS.map((name) => ({
          name,
          clock,
          core: () => (world.hosts[name].isAlive ? world.hosts[name].core : null),
          disk: () => this.#shadows[name],
        })),
      record: (name) => {
        const service = SERVICES.find((candidate) => candidate === name);
        return (service && this.#records.get(world.services[service])?.[0]) ?? null;
      },
      stepUs: STEP_US,
      mayFlip: () => this.#hasDiverged,
      maySplit: world.policies.peerLoss === "continue",
      isCompared: world.policies.release === "compared",
      violated: (rule, detail) => {
        if (this.allowed.has(rule)) return;
        throw new Error(`invariant ${rule} is violated at ${world.now} ms: ${detail}`);
      },
    });
    for (const name of HOSTS) {
      this.watch.landed(name, this.#shadows[name].load(world.hosts[name].disk));
    }
  }

  /** A disk that the test has edited or exchanged counts as replaced. */
  noticeEdits(): void {
    for (const name of HOSTS) {
      const { disk } = this.#world.hosts[name];
      const shadow = this.#shadows[name];
      if (disk.corrupt.size > 0) allowViolations(this.#world, ...VOID_AFTER_CORRUPTION);
      if (!shadow.equals(disk)) this.watch.replaced(name, shadow.load(disk));
    }
  }

  /** Makes a commit durable on the host's disk. */
  commit(name: Host, ops: readonly DiskOp[]): void {
    this.noticeEdits();
    const { disk } = this.#world.hosts[name];
    for (const op of ops) apply(disk, op);
    const kind = disk.page?.gen?.kind;
    if (kind === "forced" || kind === "damaged") allowViolations(this.#world, ...VOID_AFTER_FORCE);
    const ranges = this.#shadows[name].apply(ops, disk);
    for (const { offset, bytes } of ranges) this.watch.given(name, offset, bytes.length);
    this.watch.landed(name, ranges);
  }

  result(name: Host, vmBoot: VmBoot, result: MachineResult): void {
    this.#hasDiverged ||= result.trap !== null || result.chains.some(({ i, sum }) => sum !== i);
    this.watch.result(name, vmBoot, result);
  }

  persisted(service: QuorumService, records: readonly QuorumRecord[]): void {
    this.#records.set(service, records);
    this.watch.recorded("");
  }
}

class ShadowDisk {
  readonly host: Host;
  readonly size = Number.MAX_SAFE_INTEGER;
  #bytes = new SparseBytes();
  #store: DiskStore | null = null;
  #written: LandedRange[] = [];
  /** What the world's disk holds unless the test has changed it. */
  #expected: readonly unknown[] = [];

  constructor(host: Host) {
    this.host = host;
  }

  read(offset: number, length: number): Uint8Array {
    return this.#bytes.read(offset, length);
  }

  write(offset: number, bytes: Uint8Array, isGiven = false): void {
    const copy = isGiven ? bytes : Buffer.from(bytes);
    this.#written.push({ offset, bytes: copy });
    this.#bytes.write(offset, copy);
  }

  close(): void {
    // There is no file.
  }

  /** Reformats the shadow with the contents of `disk`, and returns all of it. */
  load(disk: Disk): readonly LandedRange[] {
    this.#bytes = new SparseBytes();
    const identity = { cluster: "c", host: this.host, vm: "vm1", volumes: VOLUMES };
    this.#store = createStore(this, crc32, identity);
    const opened = this.#store.open();
    invariant(opened.ok, "a blank disk can be formatted");
    opened.finishFormat?.();
    this.apply(opsOf(disk), disk);
    return this.#bytes.ranges();
  }

  /** `disk` already holds the result of `ops`. */
  apply(ops: readonly DiskOp[], disk: Disk): readonly LandedRange[] {
    this.#expected = summaryOf(disk);
    this.#written = [];
    this.#store?.apply(ops);
    return this.#written;
  }

  equals(disk: Disk): boolean {
    const found = summaryOf(disk);
    const expected = this.#expected;
    return found.length === expected.length && found.every((item, at) => item === expected[at]);
  }
}

/** Pages and blocks are replaced, never changed in place, so their identity shows an edit. */
function summaryOf({ page, applied, intents, dirty, corrupt, blocks }: Disk): readonly unknown[] {
  const sizes = [intents.get(0)?.size, dirty.get(0)?.size, corrupt.size];
  return [page, applied, ...sizes, ...blocks.values()];
}

function opsOf({ page, applied, intents, dirty, blocks }: Disk): readonly DiskOp[] {
  const ops: DiskOp[] = [];
  if (page !== null) ops.push({ op: "page", page });
  if (applied !== null) ops.push({ op: "applied", ...applied });
  for (const [volume, set] of intents)
    ops.push({ op: "intents", volume, set: [...set], clear: [] });
  for (const [volume, set] of dirty) ops.push({ op: "dirty", volume, set: [...set], clear: [] });
  for (const [lba, data] of blocks) {
    ops.push({ op: "block", volume: 0, lba, data, sum: sumOfBlock(data) });
  }
  return ops;
}

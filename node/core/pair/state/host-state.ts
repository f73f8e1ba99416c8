/**
 * Everything that a host keeps in memory for one VM. `createHost` makes one `HostState`, and every
 * function of the protocol takes it as its first argument.
 *
 * `Readonly` parts change only through their own methods. The others name the module that writes
 * them.
 */

import type { DiskOp } from "../../disk/ops.ts";
import { blankPage, type Page } from "../../disk/page.ts";
import type { RandomId } from "../../identity.ts";
import { type MachineTraits, MODULE_TRAITS } from "../../machine/traits.ts";
import { reshaped } from "../../shape.ts";
import type { Instant } from "../../units.ts";
import { Lan } from "../../vm/lan.ts";
import { WallClock } from "../../vm/wall.ts";
import type { DerivedState, HostConfig, HostEffect } from "../contract/contract.ts";
import { DEFAULT_POLICY, type Policy } from "../contract/policy.ts";
import { Checksums } from "./checksums.ts";
import { Claim } from "./claim.ts";
import { CorruptBlocks } from "./corrupt-blocks.ts";
import { DirtyMap } from "./dirty-map.ts";
import { type AfterPage, DiskHealth } from "./disk-health.ts";
import { Eligibility } from "./eligibility.ts";
import { Handshake } from "./handshake.ts";
import { IntentLog } from "./intent-log.ts";
import { Lease } from "./lease.ts";
import { Mirror } from "./mirror.ts";
import { Mismatch } from "./mismatch.ts";
import { Move } from "./move.ts";
import { Protection } from "./protection.ts";
import { Rejoin } from "./rejoin.ts";
import { ReplicationLag } from "./replication-lag.ts";
import { PathState, ServiceState, type SessionState } from "./session.ts";
import type { Shadow } from "./shadow.ts";
import { Suspicion } from "./suspicion.ts";
import { ValidationState } from "./validation.ts";
import type { VmState } from "./vm.ts";
import { WriteQueue } from "./write-queue.ts";

/** What a host knows of its copy of the disk. It is rebuilt when a failed disk is reloaded. */
export class DiskCopyState {
  readonly checksums: Readonly<Checksums>;
  readonly corrupt: Readonly<CorruptBlocks>;
  readonly dirty: Readonly<DirtyMap>;
  readonly intents: Readonly<IntentLog>;
  readonly writer: Readonly<WriteQueue> = new WriteQueue();
  readonly mirror: Readonly<Mirror> = new Mirror();

  constructor({ volumes }: HostConfig) {
    this.checksums = new Checksums(volumes);
    this.corrupt = new CorruptBlocks(this.checksums);
    this.dirty = new DirtyMap(volumes);
    this.intents = new IntentLog(volumes);
  }
}

export class HostState extends DiskCopyState {
  readonly config: HostConfig;
  readonly policy: Policy;
  readonly traits: MachineTraits;

  /** The time of the current step (host/host.ts). */
  now: Instant = 0;
  /** Another event follows at once, so batches wait for it. */
  isMoreDue = false;
  /** The effects of the current step. */
  out: HostEffect[] = [];
  isStarted = false;
  derived: DerivedState = "starting";
  reportedLevel: HostConfig["level"];
  /** Random identifiers from the driver, since the core has no randomness of its own. */
  readonly ids: RandomId[] = [];

  /** The durable protocol metadata, called the page (disk/page.ts, state/commits.ts). */
  page: Page;
  /** The page last submitted; the same as `page` when none is in flight. */
  pageNext: Page;
  /** Pages not yet durable. Only the first is in flight. */
  readonly pages: {
    readonly page: Page;
    readonly after: AfterPage;
    readonly ops: readonly DiskOp[];
  }[] = [];

  readonly wall = new WallClock();
  readonly lan: Readonly<Lan> = new Lan();
  readonly handshake: Readonly<Handshake> = new Handshake();
  readonly lease: Readonly<Lease>;
  readonly claim: Readonly<Claim> = new Claim();
  readonly suspicion: Readonly<Suspicion> = new Suspicion();
  readonly disk: Readonly<DiskHealth>;
  readonly eligibility: Readonly<Eligibility>;
  readonly rejoin: Readonly<Rejoin>;
  readonly replicationLag: Readonly<ReplicationLag> = new ReplicationLag();
  readonly move: Readonly<Move> = new Move();
  readonly protection: Readonly<Protection>;
  readonly mismatch: Readonly<Mismatch> = new Mismatch();

  /** Written in health/. */
  readonly validation = new ValidationState();
  /** Opened in handshake/, closed in session/close.ts. */
  session: SessionState = { kind: "none" };
  readonly paths: readonly PathState[];
  readonly services: readonly ServiceState[];
  /** The last tick, and time lost to late ticks (session/paths.ts). */
  readonly ticks: {
    last: Instant | null;
    starved: { from: Instant; lostMs: number; isReported: boolean };
  } = { last: null, starved: { from: 0, lostMs: 0, isReported: false } };

  /** Started in guest/boot.ts or lockstep/takeover.ts, stopped in session/stop-vm.ts. */
  vm: VmState = { kind: "none" };
  /** The standby's copy of the peer's running VM (lockstep/). `vm` is `none` meanwhile. */
  shadow: Readonly<Shadow> | null = null;
  /**
   * How long the VM has been at input log entry `exec`, and how many boots hung (lockstep/hang.ts).
   */
  machineStall = { exec: 0, duration: 0, hungBoots: 0 };

  constructor(given: HostConfig) {
    super(given);
    const config = reshaped(given);
    this.config = config;
    this.policy = config.policy ?? DEFAULT_POLICY;
    this.traits = config.traits ?? MODULE_TRAITS;
    this.page = blankPage(config);
    this.reportedLevel = config.level;
    this.pageNext = this.page;
    this.lease = new Lease(config.timing);
    this.disk = new DiskHealth(this.policy.slowDiskMs);
    this.eligibility = new Eligibility(this.policy.guestCrashLimit);
    this.rejoin = new Rejoin(config.timing, this.policy.flapBackOffMaxMs);
    this.protection = new Protection(config);
    this.paths = config.paths.map((path) => new PathState(path));
    this.services = config.services.map((id) => new ServiceState(id));
  }
}

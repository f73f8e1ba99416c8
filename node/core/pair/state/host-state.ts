/**
 * A host's memory for one VM. Each part has one owner. `Readonly` parts change only through their
 * own methods; the others name the module that writes them.
 */

import type { DiskOp } from "../../disk/ops.ts";
import { blankPage, type Page } from "../../disk/page.ts";
import type { RandomId } from "../../identity.ts";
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
import type { PathState, ServiceState, SessionState } from "./session.ts";
import type { Shadow } from "./shadow.ts";
import { Suspicion } from "./suspicion.ts";
import { newValidation, type ValidationState } from "./validation.ts";
import type { VmState } from "./vm.ts";
import { WriteQueue } from "./write-queue.ts";

/** What a host knows of its copy of the disk. It is rebuilt when a failed disk is reloaded. */
export interface CopyParts {
  readonly checksums: Readonly<Checksums>;
  readonly corrupt: Readonly<CorruptBlocks>;
  readonly dirty: Readonly<DirtyMap>;
  readonly intents: Readonly<IntentLog>;
  readonly writer: Readonly<WriteQueue>;
  readonly mirror: Readonly<Mirror>;
}

export interface HostState extends CopyParts {
  readonly config: HostConfig;
  readonly policy: Policy;

  /** The current step (host/). */
  now: Instant;
  /** Another event follows at once, so batches wait for it. */
  isMoreDue: boolean;
  out: HostEffect[];
  isStarted: boolean;
  derived: DerivedState;
  reportedLevel: HostConfig["level"];
  readonly ids: RandomId[];

  /** The durable metadata page (state/commits.ts). */
  page: Page;
  /** The page last submitted; the same as `page` when none is in flight. */
  pageNext: Page;
  /** Pages not yet durable. Only the first is in flight. */
  readonly pages: {
    readonly page: Page;
    readonly after: AfterPage;
    readonly ops: readonly DiskOp[];
  }[];

  readonly wall: WallClock;
  readonly lan: Readonly<Lan>;
  readonly handshake: Readonly<Handshake>;
  readonly lease: Readonly<Lease>;
  readonly claim: Readonly<Claim>;
  readonly suspicion: Readonly<Suspicion>;
  readonly disk: Readonly<DiskHealth>;
  readonly eligibility: Readonly<Eligibility>;
  readonly rejoin: Readonly<Rejoin>;
  readonly replicationLag: Readonly<ReplicationLag>;
  readonly move: Readonly<Move>;
  readonly protection: Readonly<Protection>;
  readonly mismatch: Readonly<Mismatch>;

  /** Written in health/. */
  readonly validation: ValidationState;
  /** Opened in handshake/, closed in session/close.ts. */
  session: SessionState;
  readonly paths: readonly PathState[];
  readonly services: readonly ServiceState[];
  /** The last tick, and time lost to late ticks (session/paths.ts). */
  readonly ticks: {
    last: Instant | null;
    starved: { from: Instant; uncounted: number; isReported: boolean };
  };

  /** Started in guest/boot.ts or lockstep/takeover.ts, stopped in session/stop-vm.ts. */
  vm: VmState;
  /** The standby's copy of the peer's running VM (lockstep/). `vm` is `none` meanwhile. */
  shadow: Readonly<Shadow> | null;
  /** Time spent at entry `exec`, and boots in a row that hung (lockstep/hang.ts). */
  machineStill: { readonly exec: number; for: number; readonly hung: number };
}

export function initialState(given: HostConfig): HostState {
  const config = reshaped(given);
  const page = blankPage({ cluster: config.cluster, vm: config.vm, volumes: config.volumes });
  const policy = config.policy ?? DEFAULT_POLICY;
  return {
    config,
    policy,
    now: 0,
    isMoreDue: false,
    out: [],
    isStarted: false,
    derived: "starting",
    reportedLevel: config.level,
    ids: [],
    page,
    pageNext: page,
    pages: [],
    wall: new WallClock(),
    lan: new Lan(),
    handshake: new Handshake(),
    lease: new Lease(config.timing),
    claim: new Claim(),
    suspicion: new Suspicion(),
    disk: new DiskHealth(policy.slowDiskMs),
    validation: newValidation(),
    eligibility: new Eligibility(policy.guestCrashLimit),
    rejoin: new Rejoin(config.timing.rejoin, policy.flapBackOffMaxMs),
    replicationLag: new ReplicationLag(),
    move: new Move(),
    protection: new Protection(config),
    mismatch: new Mismatch(),
    ...emptyCopy(config),
    session: { kind: "none" },
    paths: config.paths.map((it) => ({
      config: it,
      conn: null,
      silentFor: 0,
      isUnproven: false,
      isRefused: false,
      roundTrip: null,
    })),
    services: config.services.map((id) => ({
      id,
      conn: null,
      record: null,
      connectedAt: 0,
      heardAt: null,
      nextRequest: 1,
      heartbeatAt: 0,
      isDoubted: false,
    })),
    ticks: { last: null, starved: { from: 0, uncounted: 0, isReported: false } },
    vm: { kind: "none" },
    shadow: null,
    machineStill: { exec: 0, for: 0, hung: 0 },
  };
}

export function emptyCopy({ volumes }: HostConfig): CopyParts {
  const checksums = new Checksums(volumes);
  return {
    checksums,
    corrupt: new CorruptBlocks(checksums),
    dirty: new DirtyMap(volumes),
    intents: new IntentLog(volumes),
    writer: new WriteQueue(),
    mirror: new Mirror(),
  };
}

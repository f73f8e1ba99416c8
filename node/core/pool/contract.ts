/**
 * The interface between a pool's state machines and the processes that drive them. A pool (Level 1)
 * is a group of hosts on shared storage that restart each other's VMs after a failure
 * (docs/internals/protocol/pool.md).
 *
 * Both `PoolHost` and `Storage` implement `PoolCore` and do no I/O. A driver passes each event to
 * `step`, and performs the returned effects in order without waiting. Completions come back as
 * events.
 */

import type { DiskContents, DiskOp, ReadBlock } from "../disk/ops.ts";
import type { VerifiedBlock } from "../disk/read-blocks.ts";
import type { BlockRun } from "../disk/read-range.ts";
import type { HostId, SwitchId, VmBoot, VmId, VolumeId } from "../identity.ts";
import type { BootBlock, EntryPayload, MachineResult, VolumeShape } from "../machine/entry.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { Instant, Lba, Milliseconds } from "../units.ts";
import type { VmEffect, VmNote } from "../vm/host.ts";
import type { PoolMessage } from "./messages.ts";
import type { PlannedHost, PlannedVm } from "./planner.ts";

/** The name of the storage process. */
export const STORAGE = "storage";

/** The same for every process of a pool. */
export interface PoolConfig {
  readonly hosts: readonly PlannedHost[];
  readonly vms: readonly PlannedVm[];
  /** The volumes of each VM. */
  readonly volumes: readonly VolumeShape[];
  /** The failure timeout, from which timing.ts derives all others. */
  readonly timeout: Milliseconds;
  readonly bootDelay: Milliseconds;
  /** The guest reads its volume as it runs, so a boot loads no blocks. */
  readonly readsDisk?: boolean | undefined;
}

export type DiskRequest = { readonly vm: VmId; readonly token: number } & (
  | { readonly kind: "commit"; readonly ops: readonly DiskOp[] }
  /** Waits for earlier commits. With `only`, it loads no blocks. */
  | { readonly kind: "read-volumes"; readonly only?: readonly [] }
  | { readonly kind: "read-blocks"; readonly volume: VolumeId; readonly lbas: readonly Lba[] }
);

/** `token` is the number of the request, not a fencing token. */
export type DiskResult = { readonly vm: VmId; readonly token: number } & (
  | { readonly kind: "disk-done" }
  | { readonly kind: "blocks-read"; readonly blocks: readonly VerifiedBlock[] }
  | { readonly kind: "disk-failed"; readonly code: string }
  | {
      readonly kind: "volumes-read";
      readonly blocks: readonly BootBlock[];
      /** Those of `blocks` that fail their checksum. */
      readonly bad: readonly ReadBlock[];
    }
);

export type MachineRequest = Extract<VmEffect, { readonly kind: `machine-${string}` }> & {
  readonly vm: VmId;
};

export interface GuestRead extends BlockRun {
  readonly id: number;
  readonly volume: VolumeId;
}

/** Answers a `guest-read`, with every write of the results that preceded it. */
export interface GuestData {
  readonly kind: "guest-data";
  readonly id: number;
  readonly bytes: Uint8Array;
}

export type MachineEvent = { readonly vm: VmId; readonly vmBoot: VmBoot } & (
  | { readonly kind: "machine-ready" }
  | { readonly kind: "guest-read"; readonly request: GuestRead }
  | { readonly kind: "inject"; readonly payloads: readonly EntryPayload[] }
  | { readonly kind: "machine-result"; readonly result: MachineResult }
);

export type PoolEvent =
  /** Always the first event. Only the storage has disks. */
  | { readonly kind: "start"; readonly disks: ReadonlyMap<VmId, DiskContents> }
  | { readonly kind: "tick" }
  /** A new connection replaces the old one, whose undelivered messages are dropped. */
  | { readonly kind: "connected"; readonly peer: string }
  | { readonly kind: "message"; readonly peer: string; readonly message: PoolMessage }
  | { readonly kind: "switch-up"; readonly switch: SwitchId; readonly conn: number }
  | { readonly kind: "switch-frame"; readonly switch: SwitchId; readonly frame: FromSwitch }
  | DiskResult
  | MachineEvent;

export type PoolEffect =
  /** Dropped if the peer is not connected. */
  | { readonly kind: "send"; readonly peer: string; readonly message: PoolMessage }
  | { readonly kind: "note"; readonly note: PoolNote & { readonly vm?: VmId } }
  | Extract<VmEffect, { readonly kind: "send-switch" | "mark" }>
  | DiskRequest
  | MachineRequest
  | (GuestData & { readonly vm: VmId });

/**
 * `member`: the host may run VMs. `suspended`: no host reaches the storage, and its VMs wait.
 * `fenced`: it has stopped its VMs, because other hosts may restart them.
 */
export type MemberState = "starting" | "member" | "suspended" | "fenced";

/** Events for the run's record (docs/internals/events.md). */
export type PoolNote =
  /** `stalledMs`: for how long the host had not run before it stopped the VM. */
  | (VmNote & { readonly stalledMs?: Milliseconds })
  | { readonly what: "state"; readonly derived: MemberState; readonly why: string }
  | { readonly what: "suspect"; readonly why: string }
  | { readonly what: "claim"; readonly state: "sent" | "granted"; readonly gen: string }
  | { readonly what: "pool"; readonly members: readonly HostId[]; readonly tolerates: number }
  | {
      readonly what: "token";
      readonly state: "granted" | "wrote" | "rejected";
      readonly host: HostId;
      readonly token: number;
    };

export interface Clocks {
  /** The process's monotonic clock. */
  readonly now: Instant;
  /** Milliseconds since 1970. It may jump. */
  readonly wallMs: number;
}

export interface PoolCore {
  step(event: PoolEvent, clocks: Clocks): readonly PoolEffect[];
}

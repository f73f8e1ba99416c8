/**
 * The interface between a host's state machine (its core) and the driver that does its I/O: the
 * configuration, the events that go in and the effects that come out.
 *
 * The driver passes each `HostEvent` to `step`, then starts the returned `HostEffect`s in order and
 * awaits none. Their completions return as events. node/io drives real processes, and
 * harness/systems/pair/sim drives the simulator.
 *
 * A machine is one host's instance of the VM, and a switch is the network switch through which
 * clients reach it. The page is the host's persisted protocol metadata (disk/page.ts). Level 2
 * mirrors the disk, and Level 3 also runs a second machine in lockstep.
 */

import type { Reservations } from "../../admission/reservations.ts";
import type { DiskContents, DiskOp, ReadBlock } from "../../disk/ops.ts";
import type { Page } from "../../disk/page.ts";
import type {
  DrCommand,
  DrConfig,
  DrNote,
  SavedPart,
  WanEffect,
  WanEvent,
} from "../../dr/contract/messages.ts";
import type {
  HostId,
  RandomId,
  ServiceId,
  SwitchId,
  VmBoot,
  VmId,
  VolumeId,
} from "../../identity.ts";
import type {
  BootBlock,
  EntryPayload,
  MachineBuild,
  MachineResult,
  RestoredMachine,
  VolumeShape,
} from "../../machine/entry.ts";
import type { MachineTraits } from "../../machine/traits.ts";
import type { QuorumAnswer, QuorumFrame, QuorumRequest } from "../../quorum/messages.ts";
import type { FromSwitch } from "../../switch/frames.ts";
import type { Timing } from "../../timing.ts";
import type { Instant, Lba, Milliseconds } from "../../units.ts";
import type { VmEffect, VmNote } from "../../vm/host.ts";
import type { BlockRuns, Level, PathId, PeerFrame } from "./frames.ts";
import type { ComponentHealth, DiskUpkeepEffect, DiskUpkeepEvent } from "./health.ts";
import type { Policy } from "./policy.ts";
import type { ReadEffect, ReadEvent } from "./reads.ts";

/** One path to the peer. */
export interface PathConfig {
  readonly id: PathId;
  /** `alink` is a replication link, which may carry any frame. `mgmt` carries heartbeats only. */
  readonly role: "alink" | "mgmt";
  /** This host dials; else it waits for the peer's connection. */
  readonly dials: boolean;
}

/** A host's configuration for one VM. */
export interface HostConfig {
  readonly cluster: string;
  readonly vm: VmId;
  readonly host: HostId;
  readonly peer: HostId;
  readonly volumes: readonly VolumeShape[];
  readonly paths: readonly PathConfig[];
  /** Configured quorum services, preferred one first; empty: none configured. */
  readonly services: readonly ServiceId[];
  readonly switches: readonly SwitchId[];
  /** The host that boots the VM when both could. */
  readonly preferred: HostId;
  /** This host creates the first generation when both disks are blank. */
  readonly protect: boolean;
  /** A new VM runs on one host until an operator protects it. */
  readonly startsUnprotected?: boolean | undefined;
  /** Shared by the VMs of a host. Default: unlimited. */
  readonly reservations?: Reservations | undefined;
  /**
   * Without a quorum service: whether only the host chosen in advance continues alone, or either
   * one.
   */
  readonly peerLoss: "preferred" | "continue";
  /**
   * Level 3 releases output once the standby has received the input that caused it, or once both
   * machines' results have been compared.
   */
  readonly release: "received" | "compared";
  /** On a mismatch, keep the active machine or halt both until an operator chooses. */
  readonly mismatch: "keep-active" | "stop";
  /** The level at start. An operator can change it. */
  readonly level: Level;
  readonly machine: MachineBuild;
  /** Default: `MODULE_TRAITS`. */
  readonly traits?: MachineTraits | undefined;
  /** Models a longer guest boot; 0: none. */
  readonly bootDelay: Milliseconds;
  /** The first boot runs a set-up that may not survive a crash, so the pair arms only after it. */
  readonly hasSetUp?: boolean | undefined;
  readonly timing: Timing;
  /** Read by the wrapper in node/core/dr/host, which also takes the WAN events and DR commands. */
  readonly dr?: DrConfig | undefined;
  readonly policy?: Policy | undefined;
}

interface OnPath {
  readonly path: PathId;
  readonly conn: number;
}

interface OnService {
  readonly service: ServiceId;
  readonly conn: number;
}

interface OnSwitch {
  readonly switch: SwitchId;
  readonly conn: number;
}

export type HostEvent = {
  readonly now: Instant;
  /**
   * The host's wall clock in milliseconds since 1970, read together with `now`. It may jump in
   * either direction.
   */
  readonly wallMs: number;
  /** Another event follows at once, so batches of writes and input wait for it. */
  readonly isMoreDue?: boolean;
} & (
  | { readonly kind: "start"; readonly disk: DiskContents; readonly ids: readonly RandomId[] }
  /** Every `tick` ms. */
  | { readonly kind: "tick" }
  /** Answer to `need-ids`. */
  | { readonly kind: "ids"; readonly ids: readonly RandomId[] }
  /** A connection is established. `conn` is unique within this process. */
  | ({ readonly kind: "path-up" } & OnPath)
  | ({ readonly kind: "path-down" } & OnPath)
  /**
   * A dial of this path was refused, or accepted and closed before its handshake. The driver
   * redials by itself every `redial` ms.
   */
  | { readonly kind: "path-refused"; readonly path: PathId }
  | ({ readonly kind: "peer-frame"; readonly frame: PeerFrame } & OnPath)
  | ({ readonly kind: "service-up" } & OnService)
  | ({ readonly kind: "service-down" } & OnService)
  | ({ readonly kind: "service-frame"; readonly frame: QuorumFrame<QuorumAnswer> } & OnService)
  | ({ readonly kind: "switch-up" } & OnSwitch)
  | ({ readonly kind: "switch-down" } & OnSwitch)
  | ({ readonly kind: "switch-frame"; readonly frame: FromSwitch } & OnSwitch)
  /** The commit with this token is durable, and so are all earlier ones. */
  | { readonly kind: "disk-done"; readonly token: number }
  /** A write or flush failed: the disk is out of service until it is reloaded. */
  | { readonly kind: "disk-failed"; readonly token: number; readonly code: string }
  /**
   * Completes `read-volumes`. `bad` lists the blocks that failed verification, as they were read.
   * They are also in `blocks`.
   */
  | {
      readonly kind: "volumes-read";
      readonly token: number;
      readonly blocks: readonly BootBlock[];
      readonly bad: readonly ReadBlock[];
    }
  /** Answer to `read-blocks`, in the order asked for. */
  | {
      readonly kind: "blocks-read";
      readonly token: number;
      readonly blocks: readonly (ReadBlock & { readonly isBad: boolean })[];
    }
  /** Answer to `save-blocks` and `save-part`. A whole file is durable outside the disk. */
  | { readonly kind: "blocks-saved"; readonly token: number; readonly file: string }
  | { readonly kind: "save-failed"; readonly token: number; readonly code: string }
  | DiskUpkeepEvent
  | ReadEvent
  | { readonly kind: "operator"; readonly command: OperatorCommand }
  /** Adds entries to the running VM's next batch of input. */
  | { readonly kind: "inject"; readonly payloads: readonly EntryPayload[] }
  | WanEvent
  | { readonly kind: "machine-ready"; readonly vmBoot: VmBoot }
  | { readonly kind: "machine-result"; readonly vmBoot: VmBoot; readonly result: MachineResult }
  /** Completes `machine-freeze`. The snapshot includes every batch that was submitted before. */
  | { readonly kind: "machine-frozen"; readonly vmBoot: VmBoot }
  /** Answer to `machine-read`, at most 256 KiB. */
  | {
      readonly kind: "machine-part";
      readonly vmBoot: VmBoot;
      readonly bytes: Uint8Array;
      readonly isLast: boolean;
    }
  /** Answer to `machine-restore`. */
  | { readonly kind: "machine-restored"; readonly vmBoot: VmBoot; readonly state: RestoredMachine }
);

export type EventOf<Kind extends HostEvent["kind"]> = HostEvent & { readonly kind: Kind };

export type HostEffect =
  | WanEffect
  /**
   * Best effort: dropped when that connection is gone. Frames of one connection keep their order.
   */
  | ({ readonly kind: "send-peer"; readonly frame: PeerFrame } & OnPath)
  /** Drops the connection; the path's `path-down` follows. */
  | ({ readonly kind: "close-path" } & OnPath)
  | ({ readonly kind: "send-service"; readonly frame: QuorumFrame<QuorumRequest> } & OnService)
  | VmEffect
  | DiskUpkeepEffect
  | ReadEffect
  /** Applies the ops in order, then flushes. `disk-done` follows, in the order of submission. */
  | { readonly kind: "commit"; readonly token: number; readonly ops: readonly DiskOp[] }
  /**
   * Reads and verifies every block ever written, over all volumes. With `only`, it verifies just
   * those and loads none, because the machine reads from the disk as it runs.
   */
  | {
      readonly kind: "read-volumes";
      readonly token: number;
      readonly only?: readonly { readonly volume: VolumeId; readonly lba: Lba }[];
    }
  /** Reads blocks, including the effects of every earlier commit. `blocks-read` follows. */
  | {
      readonly kind: "read-blocks";
      readonly token: number;
      readonly volume: VolumeId;
      readonly lbas: readonly Lba[];
    }
  /** Writes these blocks, their checksums and the page to a new file beside the disk, flushed. */
  | {
      readonly kind: "save-blocks";
      readonly token: number;
      readonly page: Page;
      readonly blocks: readonly BlockRuns[];
    }
  /** The same for blocks that the machine has read, one part at a time. */
  | {
      readonly kind: "save-part";
      readonly token: number;
      readonly page: Page;
      readonly part: SavedPart;
    }

  /**
   * Takes a snapshot of the machine between two batches, replacing any earlier one.
   * `machine-frozen` follows.
   */
  | { readonly kind: "machine-freeze"; readonly vmBoot: VmBoot }
  /** Reads the next part of the snapshot, one at a time. `machine-part` follows. */
  | { readonly kind: "machine-read"; readonly vmBoot: VmBoot }
  /** Restores a machine from a snapshot, replacing any running one. `machine-restored` follows. */
  | {
      readonly kind: "machine-restore";
      readonly vmBoot: VmBoot;
      readonly parts: readonly Uint8Array[];
    }

  /** An event for the run's record. The driver stamps it with the machine's monotonic clock. */
  | { readonly kind: "note"; readonly note: HostNote };

/** The events that a host reports. */
export type HostNote =
  | DrNote
  | {
      readonly what: "page";
      readonly right: string;
      readonly copy: string;
      readonly gen: string | null;
      readonly n: number;
      readonly why: string;
    }
  | {
      readonly what: "session";
      readonly state: "open" | "closed";
      readonly verdict: string | null;
      readonly why: string;
    }
  | { readonly what: "suspect"; readonly why: string }
  | {
      readonly what: "claim";
      readonly state: "sent" | "granted" | "refused" | "cancelled";
      readonly from: string;
      readonly gen: string;
    }
  | VmNote
  | { readonly what: "reattached"; readonly isBlank: boolean }
  | { readonly what: "health"; readonly components: readonly ComponentHealth[] }
  | { readonly what: "repaired"; readonly volume: VolumeId; readonly lba: Lba }
  | { readonly what: "state"; readonly derived: DerivedState; readonly level?: Level }
  | {
      readonly what: "resync";
      readonly state: ResyncNote;
      readonly isFull: boolean;
      readonly percent: number;
    }
  /** Reported by the active host. `entry` is a position in the input log. */
  | {
      readonly what: "lockstep";
      readonly state: "joining" | "on" | "off" | "passed" | "took";
      readonly entry: number;
      readonly why: string;
    }
  /** The result of an operator's command. */
  | {
      readonly what: "operator";
      readonly op: OperatorCommand["op"];
      readonly state: "accepted" | "done" | "refused";
      readonly why: string;
    }
  | { readonly what: "saved"; readonly file: string; readonly blocks: number };

/** `progress` is reported at every tenth of the extents to compare. */
export type ResyncNote = "started" | "progress" | "done" | "interrupted";

/** The commands that an operator can send to a host. */
export type OperatorCommand =
  | DrCommand
  /** Chooses the copy to keep after a split brain. `damaged` accepts an inconsistent one. */
  | { readonly op: "resolve"; readonly keep: HostId; readonly damaged: boolean }
  /** Boots this copy without peer and quorum service. `wallMs`: wall clock, for the page. */
  | { readonly op: "force-boot"; readonly damaged: boolean; readonly wallMs: number }
  /** Moves the VM to the peer: at Level 3 while it runs, at Level 2 by a boot there. */
  | { readonly op: "switch-over" }
  /** Moves the VM to the peer while it runs, at either level. */
  | { readonly op: "migrate" }
  /** Copies a running, unprotected VM to the peer. */
  | { readonly op: "protect"; readonly level: Level }
  /** Stops mirroring. The VM keeps running here. */
  | { readonly op: "unprotect" }
  /** Changes the protection level while the VM runs. */
  | { readonly op: "level"; readonly level: Level }
  /** Moves the VM to the peer, then leaves the pair. */
  | { readonly op: "drain" }
  /** Returns a drained host to the pair and resyncs it. */
  | { readonly op: "undrain" };

/** The state shown to operators. */
export type DerivedState =
  | "starting"
  /** In sync but not yet in lockstep, so a failover would reboot the VM. */
  | "joining"
  /** Redundant at the requested level. */
  | "duplex"
  /** In sync without a quorum service, so only one host, chosen in advance, can continue alone. */
  | "pre-elected"
  /** Serving standalone, without redundancy. */
  | "simplex"
  /** The operator wants no second copy. Both hosts report it. */
  | "unprotected"
  | "resync-source"
  | "resync-target"
  /** The VM uses the peer's disk, because the active host's has failed. */
  | "redirect"
  /** The VM is in memory, but this host may not accept its input. */
  | "suspended"
  /** This host runs no VM and may not boot one. */
  | "blocked"
  /** The machines differ and are halted until an operator chooses one. */
  | "stopped"
  | "split-brain";

export type { SwitchId };

export type DiskEffect = Extract<
  HostEffect,
  { readonly kind: "commit" | "save-part" | `${string}-${"disk" | "blocks" | "volumes" | "range"}` }
>;

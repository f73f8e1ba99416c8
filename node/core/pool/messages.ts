/**
 * The messages of a pool. Hosts send each other only heartbeats. Each host also sends the shared
 * storage a heartbeat with its claims on VMs, and the reply tells it which hosts are live and who
 * owns each VM. Reads and writes carry a fencing token, so that the storage can reject a former
 * owner.
 */

import type { ReadBlock } from "../disk/ops.ts";
import type { BlockRun } from "../disk/read-range.ts";
import type { HostId, RandomId, VmId, VolumeId } from "../identity.ts";
import type { Instant } from "../units.ts";

/** Blocks in one read or write: 1 MiB, so that heartbeats on the same link are not held up. */
export const BLOCKS_PER_MESSAGE = 256;

/** A host's request to own a VM. It is repeated in every storage heartbeat until the VM stops. */
export interface Claim {
  readonly vm: VmId;
  /** New for every start of the VM. */
  readonly id: RandomId;
  /** A claim that was granted once can only be renewed. */
  readonly isGranted: boolean;
}

/** A fencing token. `n` grows with every grant, and `id` names the granted claim. */
export interface Token {
  readonly n: number;
  readonly id: RandomId;
}

/** A host with a current storage heartbeat, and the hosts whose network heartbeats it receives. */
export interface LiveHost {
  readonly host: HostId;
  readonly peers: readonly HostId[];
  /** The VMs that must not start on it now. Absent if there are none. */
  readonly barred?: readonly VmId[];
}

export interface Ownership {
  readonly vm: VmId;
  /** Null: no host holds a lease on the VM. */
  readonly owner: HostId | null;
  /** Null: the VM has never started. */
  readonly token: Token | null;
}

export interface StorageHeartbeat extends Pick<LiveHost, "barred"> {
  readonly kind: "storage-heartbeat";
  readonly sentAt: Instant;
  /**
   * Without a lease the host is not listed as live: it may be unable to receive from the storage.
   */
  readonly hasLease: boolean;
  readonly peers: readonly HostId[];
  readonly claims: readonly Claim[];
}

/** The reply to a storage heartbeat. It renews the lease from that heartbeat's `sentAt`. */
export interface PoolState {
  readonly kind: "state";
  readonly sentAt: Instant;
  readonly slots: readonly LiveHost[];
  readonly vms: readonly Ownership[];
}

interface Access {
  readonly vm: VmId;
  readonly token: Token;
  /** Counts the requests made with this token. A reply repeats it. */
  readonly request: number;
}

/** Reads the blocks ever written, from the `from`-th on. */
export type Read = Access & { readonly kind: "read"; readonly from: number };
/** Reads consecutive blocks, for a guest that reads its disk as it runs. */
export type Fetch = Access & BlockRun & { readonly kind: "fetch"; readonly volume: VolumeId };
export type Write = Access & { readonly kind: "write"; readonly blocks: readonly ReadBlock[] };
/** `blocks` is what a read returned. A write is durable when it is answered. */
export type Done = Access & {
  readonly kind: "done";
  readonly blocks: readonly ReadBlock[];
  /** The disk has never been written. */
  readonly isEmpty?: boolean;
};
export type DiskAccess = Read | Fetch | Write;

export type PoolMessage =
  /** Between hosts. `isStorageReachable`: the storage has replied to the sender recently. */
  | { readonly kind: "heartbeat"; readonly isStorageReachable: boolean }
  | StorageHeartbeat
  | PoolState
  | DiskAccess
  | Done;

export function sameToken(left: Token | null, right: Token | null): boolean {
  return left !== null && left.n === right?.n && left.id === right.id;
}

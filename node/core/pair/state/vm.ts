/**
 * The state of the VM on one host: absent, booting or running. guest/boot.ts takes it through those
 * states, and session/stop-vm.ts ends it.
 */

import type { ReadBlock } from "../../disk/ops.ts";
import type { VmBoot, VolumeId } from "../../identity.ts";
import type { BootBlock } from "../../machine/entry.ts";
import { Vm } from "../../vm/state.ts";
import type { ActiveLockstep } from "./active-lockstep.ts";
import type { GuestRead } from "./guest-read.ts";
import type { BlockKey } from "./keys.ts";

export type VmState =
  | { readonly kind: "none" }
  | {
      readonly kind: "booting";
      readonly vmBoot: VmBoot;
      readonly readToken: number;
      isPageDurable: boolean;
      blocks: BootBlock[] | null;
      /**
       * Corrupt blocks that were requested from the peer, with the checksum that each should have.
       */
      readonly fetching: Map<BlockKey, number>;
      /** The requested blocks of which the peer has no good copy either. */
      readonly lost: Set<BlockKey>;
      /** The corrupt blocks, as they were read. */
      bad: readonly ReadBlock[];
      isStarted: boolean;
    }
  | RunningVm;

export class RunningVm extends Vm {
  /** Null at Level 2 and while standalone. */
  lockstep: Readonly<ActiveLockstep> | null = null;
  /** The guest's unanswered reads, by their id. */
  readonly reads = new Map<number, GuestRead>();
  /**
   * Set while the VM is detached from this host's disk (storage/detach.ts): the checksum of the
   * guest's last write to each block.
   */
  detachedSums: ReadonlyMap<VolumeId, Uint32Array> | null = null;
}

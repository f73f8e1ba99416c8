/** The VM of one host: none, one that boots, or one that runs. */

import type { ReadBlock } from "../../disk/ops.ts";
import type { VmBoot } from "../../identity.ts";
import type { BootBlock } from "../../machine/entry.ts";
import { Vm } from "../../vm/state.ts";
import type { BlockKey } from "./keys.ts";
import type { ActiveLockstep } from "./lockstep.ts";

export type VmState =
  | { readonly kind: "none" }
  | {
      readonly kind: "booting";
      readonly vmBoot: VmBoot;
      readonly readToken: number;
      isPageDurable: boolean;
      blocks: BootBlock[] | null;
      /** Blocks asked of the peer, since they do not match their checksums here. */
      readonly rotten: Map<BlockKey, number>;
      /** Those of them that the peer lacks too. */
      readonly lost: Set<BlockKey>;
      /** The corrupt blocks, as they were read. */
      bad: readonly ReadBlock[];
      isStarted: boolean;
    }
  | RunningVm;

export class RunningVm extends Vm {
  /** Null at Level 2 and while standalone. */
  lock: Readonly<ActiveLockstep> | null = null;
}

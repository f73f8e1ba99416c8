import type { Generation, VmBoot } from "../identity.ts";
import type { Instant } from "../units.ts";

/** What a guest that executes between runs must know of its host, in a pair or in a pool. */
export interface HostView {
  readonly running: boolean;
  readonly vmBoot: VmBoot | null;
  readonly servingGen: Generation | null;
  /** The last write that is durable on every copy that counts. */
  readonly completed: number;
  readonly leaseUntil: Instant | null;
  mayAcceptInput(now: Instant): boolean;
}

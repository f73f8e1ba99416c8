/** The events and effects by which a running guest reads its volume (guest/reads.ts). */
import type { BlockRun, VerifiedRange } from "../../disk/read-range.ts";
import type { VmBoot, VolumeId } from "../../identity.ts";

export interface ReadRequest extends BlockRun {
  /** Chosen by the driver, and unique within its process. */
  readonly id: number;
  readonly volume: VolumeId;
}

export type ReadEvent =
  /** `guest-data` follows, unless the VM stops first. */
  | { readonly kind: "guest-read"; readonly vmBoot: VmBoot; readonly request: ReadRequest }
  | {
      readonly kind: "range-read";
      readonly id: number;
      readonly result: VerifiedRange | { readonly error: string };
    };

export type ReadEffect =
  /** Reads this host's disk without waiting for commits in flight. `range-read` follows. */
  | { readonly kind: "read-range"; readonly request: ReadRequest }
  /** The blocks, with every write of the results that preceded the request. The guest owns them. */
  | { readonly kind: "guest-data"; readonly id: number; readonly bytes: Uint8Array };

/** Results of the reconnect table. */
import type { HostId } from "../../identity.ts";
import type { ExtentList } from "../contract/frames.ts";

type RowNumber = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15 | 16 | 17;
export type Row = `D${RowNumber}` | "dead-disk";

export interface Refusal {
  readonly kind: "refuse";
  readonly row: Row;
  /** The alert's code. */
  readonly code: string;
  readonly why: string;
  /**
   * Hosts that write right `none`, and what their copy is then: `behind` waits for an operator,
   * `inconsistent` may become a target by itself.
   */
  readonly quarantine: readonly HostId[];
  readonly keep: "behind" | "inconsistent";
  /** The host that continues as if its peer were lost; null if neither may. */
  readonly survivor: HostId | null;
}

export interface InSyncVerdict {
  readonly kind: "par";
  readonly row: "D11" | "D12" | "D13" | "D14";
  readonly isRearmDue: boolean;
  /** The copies differ, and this host goes standalone to resync the other. */
  readonly equalise: HostId | null;
  /** The hosts first repair blocks from each other, then compare their copies in a new session. */
  readonly isRepairing?: boolean;
  /** Extents that differ although no intent log names them. */
  readonly silent: readonly ExtentList[];
}

export type Verdict =
  | Refusal
  /** First protection: `source` makes generation 1. */
  | { readonly kind: "protect"; readonly row: "D3"; readonly source: HostId }
  /** The host that is not `source` stops its VM and becomes the target. */
  | {
      readonly kind: "resync";
      readonly row: "D2" | "D7" | "D8" | "D15" | "D16";
      readonly source: HostId;
      readonly isFull: boolean;
    }
  /** The VM on the host `runner` is redirected to the copy on the host `disk`. */
  | {
      readonly kind: "redirect";
      readonly row: "dead-disk";
      readonly disk: HostId;
      readonly runner: HostId;
    }
  | { readonly kind: "split-brain"; readonly row: "D5" | "D6" }
  /** An operator chose. */
  | {
      readonly kind: "discard";
      readonly row: "D5";
      readonly keeper: HostId;
      readonly loser: HostId;
    }
  | InSyncVerdict;

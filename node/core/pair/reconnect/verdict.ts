/**
 * The possible outcomes of a handshake. reconnect.ts computes one on both hosts, and
 * handshake/verdicts.ts carries it out. `row` names the row of the reconnect table in
 * docs/internals/protocol/sessions.md.
 */

import type { HostId } from "../../identity.ts";
import type { ExtentList } from "../contract/frames.ts";

type RowNumber = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 10 | 11 | 12 | 13 | 14 | 15 | 16 | 17;
export type Row = `D${RowNumber}` | "dead-disk";

/** The hosts cannot replicate to each other. Both keep their data and raise an alert. */
export interface Refusal {
  readonly kind: "refuse";
  readonly row: Row;
  /** The alert's code. */
  readonly code: string;
  readonly why: string;
  /** Hosts whose copy cannot be trusted. They may no longer serve. */
  readonly quarantine: readonly HostId[];
  /** The state of those copies: `behind` waits for an operator, `inconsistent` is resynced. */
  readonly keep: "behind" | "inconsistent";
  /** The host that continues as if its peer were lost; null if neither may. */
  readonly survivor: HostId | null;
}

/** Both hosts are recorded as in sync. Their digests show whether the copies really are. */
export interface InSyncVerdict {
  readonly kind: "in-sync";
  readonly row: "D11" | "D12" | "D13" | "D14";
  /** The pair must register with the quorum service again. */
  readonly isRearmDue: boolean;
  /** The copies differ, and this host goes standalone to resync the other. */
  readonly resyncSource: HostId | null;
  /** The hosts first repair blocks from each other, then compare their copies in a new session. */
  readonly isRepairing?: boolean;
  /** Extents that differ although no intent log names them. */
  readonly unmarked: readonly ExtentList[];
}

export type Verdict =
  | Refusal
  /** Both disks are blank: `source` creates the first data generation. */
  | { readonly kind: "protect"; readonly row: "D3"; readonly source: HostId }
  /** The host that is not `source` becomes the target. It stops its VM, unless it is `activeHost`. */
  | {
      readonly kind: "resync";
      readonly row: "D2" | "D7" | "D8" | "D15" | "D16";
      readonly source: HostId;
      readonly isFull: boolean;
      /** The target, if its VM keeps running on the source's copy. */
      readonly activeHost?: HostId;
    }
  /** The active host's disk has failed, and its VM continues on the copy of `diskHost`. */
  | {
      readonly kind: "redirect";
      readonly row: "dead-disk";
      readonly diskHost: HostId;
      readonly activeHost: HostId;
    }
  /** Both hosts have run standalone, and wait for an operator. */
  | { readonly kind: "split-brain"; readonly row: "D5" | "D6" }
  /** An operator has resolved a split brain: `loser` gives up its copy. */
  | {
      readonly kind: "discard";
      readonly row: "D5";
      readonly keeper: HostId;
      readonly loser: HostId;
    }
  | InSyncVerdict;

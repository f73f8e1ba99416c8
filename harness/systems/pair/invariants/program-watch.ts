/** Applies the invariants to one boot of a simulated native program. */
import type { VmBoot } from "../../../../node/core/identity.ts";
import { watchReads } from "../../../vm/sim/program/guest-reads.ts";
import type { ProgramWatch } from "../../../vm/sim/program/watched-device.ts";
import { hasRight, replyHasLease } from "./intake.ts";
import type { Ledger } from "./ledger.ts";
import type { RuleName } from "./rules.ts";
import type { Finding, PairView } from "./view.ts";

interface Pair {
  readonly view: PairView;
  readonly ledger: Ledger;
  readonly check: (rule: RuleName, finding: Finding) => void;
}

export function watchProgram(
  host: string,
  vmBoot: VmBoot,
  { view, ledger, check }: Pair,
): ProgramWatch {
  return {
    ...watchReads(host, (finding) => check("last-write-read", finding)),
    flushed: (epoch) => ledger.flushed(vmBoot, epoch),
    allowedToRun: () => check("intake-has-right", hasRight(view, host)),
    replied: () => check("reply-has-lease", replyHasLease(view, host)),
  };
}

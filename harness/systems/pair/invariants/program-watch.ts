/** Applies the invariants to one boot of a simulated native program. */
import type { VmBoot } from "../../../../node/core/identity.ts";
import type { ProgramWatch } from "../../vm/sim/program/watched-device.ts";
import { ReadWatch } from "./guest-reads.ts";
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
  const reads = new ReadWatch(host);
  return {
    reading(offset, length) {
      const findingOf = reads.reading(offset, length);
      return (bytes) => check("last-write-read", findingOf(bytes));
    },
    writing: (offset, bytes) => reads.writing(offset, bytes),
    flushed: (epoch) => ledger.flushed(vmBoot, epoch),
    allowedToRun: () => check("intake-has-right", hasRight(view, host)),
    replied: () => check("reply-has-lease", replyHasLease(view, host)),
  };
}

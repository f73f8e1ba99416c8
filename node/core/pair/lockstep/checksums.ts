/** Compares the checksums of two machines that execute the same log. */

import type { ChainSum, PageSum } from "../../machine/entry.ts";
import type { HostState } from "../state/host-state.ts";
import type { ActiveLockstep } from "../state/lockstep.ts";
import type { RunningVm } from "../state/vm.ts";
import { machinesDiffer } from "./mismatch.ts";

/** Checksums awaiting comparison. This exceeds the standby's maximum lag. */
const KEPT_MAX = 8_192;
/** Keys per entry: one for the chain and one for each of up to 1,024 memory pages. */
const PAGES = 2_048;

export function compareSums(
  host: HostState,
  vm: RunningVm,
  lock: ActiveLockstep,
  told: {
    readonly whose: "own" | "peer";
    readonly chains: readonly ChainSum[];
    readonly pages: readonly PageSum[];
  },
): void {
  if (lock.differsAt !== null) return;
  const { sums } = lock;
  const [mine, theirs] = told.whose === "own" ? [sums.own, sums.peer] : [sums.peer, sums.own];
  const named = [
    ...told.chains.map(({ i, sum }) => [i * PAGES, sum] as const),
    ...told.pages.map(({ i, page, sum }) => [i * PAGES + 1 + page, sum] as const),
  ];
  let { compared } = lock;
  for (const [key, sum] of named) {
    const other = theirs.get(key);
    if (other === undefined) {
      mine.set(key, sum);
      continue;
    }
    theirs.delete(key);
    if (other !== sum) {
      machinesDiffer(host, vm, nameOf(key));
      return;
    }
    if (key % PAGES === 0) compared = Math.max(compared, key / PAGES);
  }
  // Advance only now: a page can differ even when the entry's chain matches.
  lock.compared = compared;
  // Batches end at different entries on each host, so some checksums never find a partner.
  for (const kept of [mine, theirs]) {
    for (const key of kept.keys()) {
      if (kept.size <= KEPT_MAX) break;
      kept.delete(key);
    }
  }
}

function nameOf(key: number): string {
  const page = (key % PAGES) - 1;
  return `after entry ${Math.floor(key / PAGES)}${page < 0 ? "" : `, page ${page}`}`;
}

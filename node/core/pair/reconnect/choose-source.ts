/**
 * Chooses which copy to keep when both hosts believe that they are in sync, their disks differ, and
 * no VM is running. One copy must overwrite the other before the VM boots (rule P19). That happens
 * after both hosts have lost power, for example.
 *
 * If neither disk is damaged, both hold every acknowledged write and either would do. The choice
 * only has to avoid a damaged disk. reconnect.ts calls `chooseSource` with the state that each host
 * reported in the handshake, and the chosen host resyncs the other. Rule numbers refer to
 * docs/internals/protocol.
 */

import type { ReportedState } from "../contract/frames.ts";

/**
 * Applies the criteria in order, strongest evidence first.
 *
 * @param low the host with the lower name
 * @param elected the host that may continue without a quorum service, if there is one
 * @returns the source of the resync, or null if nothing tells the copies apart
 */
export function chooseSource(
  low: ReportedState,
  high: ReportedState,
  elected: ReportedState | null,
): ReportedState | null {
  const withLowest = (measure: (view: ReportedState) => number): ReportedState | null => {
    const difference = measure(low) - measure(high);
    if (difference === 0) return null;
    return difference < 0 ? low : high;
  };
  const keptRunning = hostThatKeptRunning(low, high);
  // Electing the other host takes time, so a mere restart does not count against the elected one.
  const mayPreferRunning = elected === null || elected === keptRunning;
  return (
    withLowest((view) => Number(isEmpty(view))) ??
    withLowest((view) => Number(hasCorruptBlocks(view))) ??
    withLowest((view) => view.torn) ??
    (mayPreferRunning ? keptRunning : null) ??
    withLowest((view) => -view.filled) ??
    elected ??
    withNewerWrites(low, high)
  );
}

const isEmpty = (view: ReportedState): boolean => view.filled === 0;
const hasCorruptBlocks = (view: ReportedState): boolean => view.rotten.length > 0;

/**
 * Whether `peer` has restarted since `observer` last had a session with it. A restarted host may
 * lack acknowledged writes, for example if its disk was restored. Such writes are not resent, and
 * the difference can hide in extents whose intent bit is set.
 */
export function hasRestarted(observer: ReportedState, peer: ReportedState): boolean {
  const remembered = observer.page.peer;
  return remembered !== null && remembered.startId !== peer.page.startId;
}

/**
 * The only host that has not restarted since the last session, or null if both or neither have. The
 * other may have lost flushed data with its power, and its corrupt blocks look like torn writes.
 */
export function hostThatKeptRunning(low: ReportedState, high: ReportedState): ReportedState | null {
  // Hosts that are halted after a lockstep mismatch persist which of them restarted first. The
  // stored field is named `worn`.
  const firstRestarted = low.page.hold?.worn ?? high.page.hold?.worn;
  if (firstRestarted !== undefined) return firstRestarted === low.host ? high : low;
  const hasLowRestarted = hasRestarted(high, low);
  const hasHighRestarted = hasRestarted(low, high);
  if (hasLowRestarted === hasHighRestarted) return null;
  return hasLowRestarted ? high : low;
}

/** The copy from the later boot of the VM, or with more writes of the same boot. Null on a tie. */
function withNewerWrites(low: ReportedState, high: ReportedState): ReportedState | null {
  const lowBoot = low.page.vmBoot?.n ?? 0;
  const highBoot = high.page.vmBoot?.n ?? 0;
  if (lowBoot !== highBoot) return lowBoot > highBoot ? low : high;
  if (low.applied === high.applied) return null;
  return low.applied > high.applied ? low : high;
}

/**
 * Drains a host's in-flight work, so that the test harness can compare the two hosts' disks.
 * `quiesce` serves the control channel's request of that name.
 */
import { monotonicMs } from "../shared/process/clock.ts";
import type { Fields } from "../shared/process/reporter.ts";
import type { HostLinks } from "./host-links.ts";
import type { Hosted } from "./hosted-vm.ts";

/**
 * A host is quiescent once no work has started for the longer of these two periods. That is at
 * least twice the longest round trip that the timeouts allow for, which is two heartbeat intervals.
 */
const QUIET_MS_MIN = 50;
const QUIET_HEARTBEATS = 4;
/** How long to wait for the peer's write acknowledgements, since a dead peer never sends them. */
const PEER_MS_MAX = 2_000;
/** Much shorter than the quiet period, so that polling does not prolong the disk comparison. */
const QUIESCE_POLL_MS = 5;

/** Stops reading client data from the switches, and lets accepted input finish on both hosts. */
export function quiesce(
  hosted: readonly Hosted[],
  links: HostLinks,
  beatMs: number,
  done: (fields: Fields) => void,
): void {
  links.setSwitches("paused");
  for (const { machine } of hosted) machine.setHeld?.(true);
  const quietMs = Math.max(QUIET_MS_MIN, QUIET_HEARTBEATS * beatMs);
  const askedAt = monotonicMs();
  const poll = setInterval(() => {
    const since = Math.max(askedAt, ...hosted.map(({ driver }) => driver.workedAt));
    const isWaitingForPeer = monotonicMs() - askedAt < PEER_MS_MAX;
    const isIdle = hosted.every(
      ({ core, device, disk, machine }) =>
        device.isIdle &&
        disk.isIdle &&
        machine.isIdle &&
        !(isWaitingForPeer && core.peek().hasPendingWrites),
    );
    if (!isIdle || monotonicMs() - since < quietMs) return;
    clearInterval(poll);
    done({ quietMs });
  }, QUIESCE_POLL_MS);
}

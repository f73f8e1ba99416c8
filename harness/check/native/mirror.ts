/**
 * The check `mirror`: the writes that a native guest kept went through the mirrored volume. Both
 * hosts run on one machine, so data in a shared folder or service survives without any protection.
 *
 * A write is unmirrored if no block reached the mirror between its request and its reply. Every
 * program that flushes later has such writes, but it loses the last of them when it reboots.
 */

import { eventsNamed, isEvent } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import { bySpan, byTime, type Gap } from "../recovery/gaps.ts";
import type { GuestTrouble } from "./guest-exits.ts";
import { guestStarts } from "./guest-starts.ts";
import { describeUnreachedGuest } from "./unreached-guest.ts";

interface Period extends Gap {
  readonly bytes: number;
}

interface Boot {
  readonly periods: readonly Period[];
  readonly writes: readonly AcknowledgedWrite[];
  readonly unmirrored: readonly AcknowledgedWrite[];
  readonly isLast: boolean;
}

/** No check if no write was read back, or if any was lost: `durability` reports both. */
export function checkMirror(
  events: readonly RunEvent[],
  writes: readonly AcknowledgedWrite[],
): GuestTrouble {
  const name = "mirror";
  const unreached = describeUnreachedGuest(events);
  if (unreached !== null) {
    const why = `${unreached}, so the run shows no protection. Check where the application stores its data, and the service after # in --guest`;
    return { checks: [{ name, verdict: "unknown", why }], warnings: [] };
  }
  const isLost = ({ outcome }: AcknowledgedWrite): boolean => outcome.kind === "lost";
  const readBack = writes.filter((write) => isLost(write) || write.outcome.kind === "kept");
  const boots = bootsOf(events, readBack);
  if (readBack.some(isLost)) {
    const count = boots.flatMap(({ unmirrored }) => unmirrored).filter(isLost).length;
    const finding = `Nothing reached the mirror while ${count} of the lost writes were acknowledged`;
    return { checks: [], warnings: count === 0 ? [] : [`${finding}. ${adviceOf(events)}.`] };
  }
  if (boots.length === 0) return { checks: [], warnings: [] };
  // Until a reboot, a later flush may have carried a log, while the data is in a file elsewhere.
  const isUnproven = boots.length === 1 && eventsNamed(events, "guest-files").length > 0;
  const suspects = isUnproven ? boots : boots.filter(bypassesMirror);
  const count = suspects.flatMap(({ unmirrored }) => unmirrored).length;
  if (count > 0) {
    const finding = `${count} writes were acknowledged and survived while nothing reached the mirror`;
    const why = `${finding}, so the run shows no protection. ${adviceOf(events)}`;
    return { checks: [{ name, verdict: "unknown", why }], warnings: [] };
  }
  const bytes = boots.flatMap(({ periods }) => periods).reduce((sum, it) => sum + it.bytes, 0);
  if (bytes === 0) return { checks: [], warnings: [] };
  const why = `${Math.round(bytes / 1_024)} KiB reached the mirror, for ${readBack.length} writes that were read back`;
  return { checks: [{ name, verdict: "pass", why }], warnings: [] };
}

/**
 * Unmirrored writes need a later flush to explain their survival. Before a reboot it must follow the
 * boot's last write. Otherwise any flush under load shows that the program uses the volume.
 */
function bypassesMirror({ periods, writes, isLast }: Boot): boolean {
  const times = writes.map(({ ackedAt }) => ackedAt).sort((left, right) => left - right);
  const flushes = periods.filter(({ bytes }) => bytes > 0);
  if (isLast) return !flushes.some(({ from }) => from > (times[0] ?? 0));
  return !flushes.some(({ to }) => to > (times.at(-1) ?? 0));
}

function bootsOf(events: readonly RunEvent[], all: readonly AcknowledgedWrite[]): readonly Boot[] {
  const starts = guestStarts(events);
  const reports = events
    .filter((event) => isEvent(event, "guest-io"))
    .map(({ source, at, spanUs, bytes }) => ({ source, from: at - spanUs, to: at, bytes }));
  const writeBacks = eventsNamed(events, "written-back");
  const reportsDuring = bySpan(reports);
  const ackedDuring = byTime(all, ({ ackedAt }) => ackedAt);
  const boots = starts.map((start, index) => {
    const end = starts[index + 1]?.at ?? Number.POSITIVE_INFINITY;
    // The run's own write-back is no flush of the program.
    const { at: from } = writeBacks.findLast(({ at }) => at > start.at && at < end) ?? start;
    const isDuring = (at: Micros): boolean => at > from && at < end;
    const periods = reportsDuring(from, end).filter(
      ({ source, to }) => source === start.source && isDuring(to),
    );
    const idle = idleSpansOf(periods);
    const writes = ackedDuring(from, end).filter(({ ackedAt }) => isDuring(ackedAt));
    const unmirrored = writes.filter(
      ({ operation: { invokedAt }, ackedAt }) =>
        idle.some(({ from, to }) => from <= invokedAt && ackedAt <= to) &&
        // In a split brain, the other host may have taken a write.
        !reportsDuring(invokedAt, ackedAt).some(
          ({ from, to, bytes }) => bytes > 0 && from < ackedAt && invokedAt < to,
        ),
    );
    return { periods, writes, unmirrored, isLast: index === starts.length - 1 };
  });
  return boots.filter(({ writes }) => writes.length > 0);
}

/** Joins consecutive periods without mirrored bytes, since a slow write spans several. */
function idleSpansOf(periods: readonly Period[]): readonly Period[] {
  const spans: Period[] = [];
  for (const [index, period] of periods.entries()) {
    if (period.bytes > 0) continue;
    const before = periods[index - 1]?.bytes === 0 ? spans.pop() : undefined;
    spans.push({ ...period, from: before?.from ?? period.from });
  }
  return spans;
}

function adviceOf(events: readonly RunEvent[]): string {
  const { data, mount } = eventsNamed(events, "guest")[0] ?? {};
  const isImage = mount === "kvm" || mount === "tcg";
  const usual = isImage
    ? "on the image's disk"
    : "in its working directory, or in the folder that a guest's file names as data, or in a compose service's volume";
  return `The program must fsync before it replies, and keep its data ${data === undefined ? usual : `in ${data}`}`;
}

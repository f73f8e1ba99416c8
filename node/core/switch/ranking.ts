/**
 * Ranks announcements, by which hosts tell a switch that they run the VM. The switch follows the
 * highest one: it sends clients to that host (rule SW1). These functions are pure. follow.ts asks
 * them whether to follow an announcement, and acts on the answer. Rule numbers refer to
 * docs/internals/protocol.
 */
import { type Generation, sameBoot, sameGeneration } from "../identity.ts";
import type { Announcement } from "./frames.ts";
import type { Followed } from "./state.ts";

export interface Decision {
  readonly isAccepted: boolean;
  readonly why: string;
}

/**
 * True if `other` is on the other side of a split brain. In lockstep (Level 3) both sides continue
 * the same boot, in sibling generations. One side's machine does not know what the other sent to
 * clients, even after the hosts pair again.
 */
export function isOtherSide(other: Generation | null, { gen, past }: Announcement): boolean {
  if (other === null || sameGeneration(other, gen)) return false;
  return other.n === gen.n || (other.kind !== "joint" && !past.includes(other.id));
}

/**
 * Ranks by disaster recovery epoch, then data generation, then boot of the VM, then term, which
 * counts moves of the running VM. Between two generations with the same number, the one still
 * announced is kept, so that a split brain stays visible.
 */
export function decide(followed: Followed | null, announcement: Announcement): Decision {
  if (followed === null) return { isAccepted: true, why: "first" };
  const { announcement: last, path } = followed;
  const isAnnounced = path !== null;
  const epochs = compareEpochs(announcement, last);
  if (epochs !== 0)
    return { isAccepted: epochs > 0, why: epochs > 0 ? "higher epoch" : "lower epoch" };
  if (announcement.gen.n !== last.gen.n) {
    const isHigher = announcement.gen.n > last.gen.n;
    return { isAccepted: isHigher, why: isHigher ? "higher generation" : "lower generation" };
  }
  if (!sameGeneration(announcement.gen, last.gen)) {
    return isAnnounced
      ? { isAccepted: false, why: "other generation of the same number" }
      : { isAccepted: true, why: "nobody else announces" };
  }
  const order = announcement.vmBoot.n - last.vmBoot.n || announcement.term - last.term;
  if (order !== 0) {
    return { isAccepted: order > 0, why: order > 0 ? "higher boot or term" : "lower boot or term" };
  }
  if (announcement.host === last.host && sameBoot(announcement.vmBoot, last.vmBoot)) {
    return { isAccepted: true, why: "again" };
  }
  return isAnnounced
    ? { isAccepted: false, why: "other boot of the same number" }
    : { isAccepted: true, why: "nobody else announces" };
}

export function compareAnnouncements(left: Announcement, right: Announcement): number {
  return (
    compareEpochs(left, right) ||
    left.gen.n - right.gen.n ||
    left.vmBoot.n - right.vmBoot.n ||
    left.term - right.term
  );
}

function compareEpochs(left: Announcement, right: Announcement): number {
  return (left.epoch ?? 0) - (right.epoch ?? 0);
}

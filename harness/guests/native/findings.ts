/**
 * The checks, figures and notes that a verdict adds for a native guest: an unmodified program or VM
 * image on the mirrored disk.
 */

import { isChecked } from "../../check/durability/durability.ts";
import { type AcknowledgedWrite, checkWrites } from "../../check/durability/read-back.ts";
import {
  acceleratorIn,
  describeAccelerator,
  describeUnfitStandby,
} from "../../check/native/accelerator.ts";
import { remarksOnBoot } from "../../check/native/boot.ts";
import { describeBridges } from "../../check/native/bridges.ts";
import { type CheckpointCost, checkpointCost } from "../../check/native/checkpoint-cost.ts";
import { commitCost } from "../../check/native/commit-cost.ts";
import { checkGuestExits } from "../../check/native/guest-exits.ts";
import { checkGuestStart } from "../../check/native/guest-start.ts";
import { guestStarts } from "../../check/native/guest-starts.ts";
import { describeLostFiles, filesFindingOf } from "../../check/native/lost-files.ts";
import { checkMembers } from "../../check/native/members.ts";
import { checkMirror } from "../../check/native/mirror.ts";
import { describeFlushesOutsideVolumes } from "../../check/native/outside-volumes.ts";
import { describeUnreachedGuest } from "../../check/native/unreached-guest.ts";
import { baselineOf } from "../../check/recovery/site-probes.ts";
import { resetsIn } from "../../check/shared/events.ts";
import { allOperationsOf } from "../../check/shared/operations.ts";
import { grouped } from "../../check/shared/wording.ts";
import { eventsNamed, type StoredEvent } from "../../record/events.ts";
import type { SystemFindings, SystemRecord } from "../../rig/definition.ts";
import { escapeControls } from "../../support/input/escape.ts";

const EMULATED =
  "The VM ran under software emulation, without KVM. Its boot time and latencies are not those of a real server.";
const CHECKPOINTED =
  "Level 3 was checkpointing, not lockstep: one host executed the VM, and each reply waited for a checkpoint.";
const CLOCK_STOPS = " The guest's clock stops during each one.";
const WITH_KVM = " It ran with KVM, whose warm-up after a takeover has not been measured.";
const FUSE2FS_NOTE =
  "The volume was mounted with fuse2fs, which is slower and writes no journal. Run as root for the kernel's ext4.";

/**
 * What a verdict says about a native guest. Undefined for any other guest.
 */
export function nativeFindings(record: SystemRecord): SystemFindings | undefined {
  const { events, lines } = record;
  const guest = eventsNamed(events, "guest").at(0);
  if (guest === undefined) return undefined;
  const operations = allOperationsOf(lines);
  const { checks, warnings } = checkGuestExits(events, operations);
  const start = checkGuestStart(events);
  // A failed start already quotes the exit.
  const exits = start.some(({ verdict }) => verdict === "fail") ? [] : warnings;
  const writes = checkWrites(record.operations);
  const mirror = checkMirror(events, writes);
  const boot = remarksOnBoot(events);
  const members = checkMembers(events, writes);
  const promised = checkWrites(record.surviving ?? record.operations);
  const files = filesFindingOf(events, promised);
  const isEmulated = acceleratorIn(events) === "tcg";
  // Checkpoints protect memory too, so a write survives without reaching the mirror.
  const mirrored = guest.isCheckpointed === true ? [] : mirror.checks;
  return {
    checks: [...checks, ...start, ...members.checks, ...mirrored],
    warnings: [
      ...exits,
      ...members.warnings,
      ...boot.warnings,
      ...(files === undefined ? mirror.warnings : [`${files.evidence} ${files.advice}`]),
      ...describeLostFiles(events, promised, files),
      ...describeFlushesOutsideVolumes(events, writes),
      ...new Set(eventsNamed(events, "guest-warning").flatMap(({ text }) => text ?? [])),
      ...describeVm(events),
      ...(isEmulated ? [EMULATED] : []),
      ...(guest.isCheckpointed === true ? [describeCheckpoints(events)] : []),
    ],
    version: [guest.name, guest.version].filter((part) => typeof part === "string").join(" "),
    guest: { isEmulated, resetConnections: resetsIn(events) },
    figures: {
      ...commitCost(events, operations),
      ...(guest.isCheckpointed === true && checkpointFigures(events)),
    },
    notes: [
      ...members.notes,
      ...boot.notes,
      ...describeBridges(events, operations, baselineOf(lines).from),
      ...describeWritesAtRisk(writes, events),
      ...(guest.mount === "fuse2fs" ? [FUSE2FS_NOTE] : []),
      ...eventsNamed(events, "guest-files").map(describeFiles),
    ],
  };
}

/** Writes that the last boot acknowledged have survived no crash, so they prove less. */
function describeWritesAtRisk(
  writes: readonly AcknowledgedWrite[],
  events: SystemRecord["events"],
): readonly string[] {
  if (describeUnreachedGuest(events) !== null) return [];
  const [, ...reboots] = guestStarts(events);
  const checked = writes.filter(isChecked);
  if (reboots.length === 0 || checked.length === 0) return [];
  // Nor does a write that the run's own write-back has made safe.
  const writeBacks = eventsNamed(events, "written-back");
  const before = checked.filter(({ ackedAt }) => {
    const rebootAt = reboots.find(({ at }) => at > ackedAt)?.at;
    return rebootAt !== undefined && !writeBacks.some(({ at }) => at > ackedAt && at < rebootAt);
  }).length;
  return [`Of the writes that were read back, ${grouped(before)} had to survive a reboot.`];
}

function isComposeGuest(events: SystemRecord["events"]): boolean {
  return eventsNamed(events, "guest-member").length > 0;
}

/** Under KVM, an image's own kernel decides whether its clock stops in a pause, and does not tell. */
function checkpointFigures(events: SystemRecord["events"]): CheckpointCost {
  const cost = checkpointCost(events);
  const isLagKnown = acceleratorIn(events) !== "kvm" || isComposeGuest(events);
  return isLagKnown ? cost : { ...cost, guestClockLagMs: null };
}

/** Only a compose guest corrects its clock. */
function describeCheckpoints(events: SystemRecord["events"]): string {
  if (acceleratorIn(events) === "kvm") return CHECKPOINTED + WITH_KVM;
  return CHECKPOINTED + (isComposeGuest(events) ? "" : CLOCK_STOPS);
}

function describeVm(events: SystemRecord["events"]): readonly string[] {
  const targets = new Set(eventsNamed(events, "guest-outgoing").map(({ target }) => target));
  const shortage = eventsNamed(events, "alert").find(({ code }) => code === "guest-out-of-memory");
  const unproven = eventsNamed(events, "guest-accelerator").find((boot) => "proofFailure" in boot);
  const unfit = describeUnfitStandby(events);
  return [
    unproven !== undefined && `${describeAccelerator(unproven)}.`,
    unfit !== undefined && `Level 3 did not hold: ${unfit}.`,
    shortage !== undefined && `On ${shortage.source}, ${shortage.detail}.`,
    targets.size > 0 &&
      `Level 3 refuses outgoing connections, and the guest tried to reach ${escapeControls([...targets].join(", "))}.`,
  ].filter((warning) => warning !== false);
}

function describeFiles({ host, count = 0, latest = [] }: StoredEvent<"guest-files">): string {
  const more = count > latest.length ? ` and ${count - latest.length} more` : "";
  return `Written outside the volume on host ${host}, and not protected: ${latest.join(", ")}${more}.`;
}

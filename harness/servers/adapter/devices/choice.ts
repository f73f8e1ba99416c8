/** Decides whether a cluster's data goes on block devices, and says so in the report. */

import { realpathSync } from "node:fs";
import { tmpdir } from "node:os";
import * as v from "valibot";
import { requireMountTools } from "../../../bed/process/mount-tools.ts";
import { counted } from "../../../check/shared/wording.ts";
import type { EventFields } from "../../../record/event-fields.ts";
import type { DeviceNeeds } from "../../../rig/definition.ts";
import type { SystemSpec } from "../../../rig/rig.ts";
import type { MissingDevices } from "../../../rig/system.ts";
import { HarnessError } from "../../../support/errors.ts";

/** Options that every adapter has. Without `blockDevice`, the faults decide. */
export const DEVICE_OPTIONS = {
  blockDevice: v.optional(v.picklist(["on", "off"])),
  /**
   * Default `on`. With `data`, a power loss tears writes but keeps file names as ext4 does. With
   * `off`, it returns a disk to its last flush.
   */
  tornWrites: v.optional(v.picklist(["on", "data", "off"])),
};

export type Storage = { readonly kind: "device" } | ({ readonly kind: "folder" } & MissingDevices);

/** @throws HarnessError BAD_SCENARIO or SERVER_NOT_FOUND if devices are required but unavailable */
export function chooseStorage(
  { options }: Pick<SystemSpec, "options">,
  { env, diskFaults = [], mayBreakDisks = false }: DeviceNeeds,
): Storage {
  const option = options?.["blockDevice"];
  const [fault] = diskFaults;
  const hint = "Add --option blockDevice=on.";
  if (option === "off" && fault !== undefined) {
    const message = `${fault} needs a block device, but blockDevice is off`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "Leave the option out." });
  }
  if (option === "off") return { kind: "folder", why: "blockDevice is off", hint };
  const demand = option === "on" ? "blockDevice=on" : fault;
  if (demand === undefined && !mayBreakDisks)
    return { kind: "folder", why: "the cluster was started without one", hint };
  try {
    requireDevices(env, demand === undefined ? "a block device" : `the block device of ${demand}`);
    return { kind: "device" };
  } catch (error: unknown) {
    if (demand !== undefined || !(error instanceof HarnessError)) throw error;
    return { kind: "folder", why: error.message, hint: error.hint };
  }
}

/** @throws HarnessError SERVER_NOT_FOUND */
export function requireDevices(env: DeviceNeeds["env"], purpose: string): void {
  requireMountTools(env, purpose);
  if (!`${realpathSync(tmpdir())}/`.startsWith("/dev/shm/")) return;
  const message = `missing for ${purpose}: a temporary folder outside /dev/shm`;
  throw new HarnessError("SERVER_NOT_FOUND", message, { hint: "Set TMPDIR to another folder." });
}

const NOTES = {
  folder:
    "SIGKILL is not a power loss for this system: data that it wrote but did not sync survives in the page cache.",
  tmpfs: "Its data was on tmpfs, where syncing costs nothing. Set TMPDIR to a folder on a disk.",
  device:
    "Its data was on simulated disks: a power fault drops unflushed writes, a kill does not. Latencies are not those of a real disk.",
  fuse2fs:
    "Without root they are mounted with fuse2fs, where syncing one file syncs all. That can hide a missing fsync. It has no journal, so a power loss tears only appends.",
  names: "A missing fsync of a folder can go unnoticed here: that check needs Perl and seccomp.",
} as const;

export function storageNotes(system: Partial<EventFields["system"]> = {}): readonly string[] {
  if (system.mount === undefined) return [NOTES.folder, ...(system.isOnTmpfs ? [NOTES.tmpfs] : [])];
  if (system.mount === "fuse2fs") return [NOTES.device, NOTES.fuse2fs];
  return [NOTES.device, ...(system.hidesFolderSyncs === true ? [NOTES.names] : [])];
}

/** How the entries of the event `torn` begin that say that a name was undone. */
const UNDONE = "undid ";

/** A failure after an undone name may be one that the user's own file system would never show. */
export function strictnessOfTears(
  losses: readonly Partial<EventFields["torn"]>[],
): readonly string[] {
  const undone = losses.flatMap(({ process, changes = [] }) =>
    changes.filter((change) => change.startsWith(UNDONE)).map((change) => `${process} ${change}`),
  );
  if (undone.length === 0) return [];
  const others =
    undone.length === 1
      ? ""
      : ` Any of ${counted(undone.length, "undone name")} may be the cause; see the "torn" events in events.ndjson.`;
  return [
    `The simulated disk is stricter than ext4: the disk of ${undone.at(-1)}. POSIX allows that, but on ext4 any later fsync would have kept the name. If the failure goes away with --option tornWrites=data, the server misses an fsync of a folder.${others}`,
  ];
}

/** Names what is most likely to explain a failure: a lost name, or else a torn file. */
export function tearNotes(losses: readonly Partial<EventFields["torn"]>[]): readonly string[] {
  const all = losses.flatMap(({ process, changes = [] }) =>
    changes.map((change) => `${process} ${change}`),
  );
  const example = all.findLast((note) => note.includes(" undid ")) ?? all.at(-1);
  if (example === undefined) return [];
  return [
    `Power losses tore or reordered writes ${counted(losses.length, "time")}; for example, the disk of ${example}.`,
  ];
}

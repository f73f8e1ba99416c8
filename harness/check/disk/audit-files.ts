/**
 * Audits two hosts' disk files outside a run: compares them block by block and checks their
 * metadata. This is stricter than the audit inside a run. There the harness knows which disks it
 * wiped or powered off, but nothing is known about the past of a file.
 */

import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Verdict } from "../../record/types.ts";
import { HarnessError } from "../../support/errors.ts";
import { hostOf } from "./audit-event.ts";
import { isNeverWritten } from "./block-compare.ts";
import { type DiskFile, type DiskImage, NO_BYTES, openDiskFile, readDisk } from "./disk-image.ts";
import { auditImages, type DivergenceFigures, type ReadDisk } from "./divergence.ts";

type Failure = Pick<HarnessError, "code" | "message" | "hint">;

export interface FoundDisk {
  readonly side: "left" | "right";
  /** As the user wrote it. */
  readonly path: string;
  readonly state: "formatted" | "blank" | "damaged" | "unreadable" | "missing";
  /** Null if the file could not be opened. */
  readonly sizeBytes: number | null;
  readonly error: Failure | null;
  readonly image: DiskImage | null;
  readonly disk: DiskFile | null;
}

export interface FileAudit {
  readonly verdict: Verdict;
  readonly why: string;
  /** Findings that rule out a pass, whatever the blocks contain. */
  readonly problems: readonly string[];
  readonly disks: readonly [FoundDisk, FoundDisk];
  /** Null if the disks do not belong together; `broken` then gives the reason. */
  readonly figures: DivergenceFigures | null;
  readonly broken: Failure | null;
}

export function auditFiles(paths: readonly [string, string], cwd: string): FileAudit {
  const disks = [findDisk("left", paths[0], cwd), findDisk("right", paths[1], cwd)] as const;
  try {
    return { ...compare(...disks), disks, broken: null };
  } catch (error: unknown) {
    const broken = failureOf(error);
    return { verdict: "broken", why: broken.message, problems: [], disks, figures: null, broken };
  } finally {
    for (const { disk } of disks) disk?.close();
  }
}

function findDisk(side: FoundDisk["side"], path: string, cwd: string): FoundDisk {
  const full = resolve(cwd, path);
  let disk: DiskFile | null = null;
  try {
    disk = openDiskFile(full);
    const image = readDisk(disk);
    return { side, path, state: image.kind, sizeBytes: disk.size, error: null, image, disk };
  } catch (error: unknown) {
    const unopened = existsSync(full) ? "unreadable" : "missing";
    const state = disk === null ? unopened : "damaged";
    const sizeBytes = disk?.size ?? null;
    return { side, path, state, sizeBytes, error: failureOf(error), image: null, disk };
  }
}

function compare(left: FoundDisk, right: FoundDisk): Omit<FileAudit, "disks" | "broken"> {
  const host = hostOf(left.image);
  const isSameHost = host !== null && host === hostOf(right.image);
  const figures = auditImages(contentOf(left), contentOf(right), { isSplitExpected: isSameHost });
  const doubts = [
    ...(isSameHost ? [`both disks belong to host ${host}, so they are not a mirrored pair`] : []),
    ...doubtsAbout(left, figures),
    ...doubtsAbout(right, figures),
  ];
  const { verdict, why } = figures.check;
  const problems = [...figures.damage, ...doubts];
  const found = { problems, figures: { ...figures, isSplit: figures.isSplit && !isSameHost } };
  if (verdict === "fail" || doubts.length === 0) {
    return { ...found, verdict, why: [why, ...doubts].join("; ") };
  }
  return { ...found, verdict: "unknown", why: problems.join("; ") };
}

function doubtsAbout(found: FoundDisk, { bad, compared }: DivergenceFigures): string[] {
  const { side, state, image, sizeBytes } = found;
  if (image?.kind !== "formatted") {
    return [`the ${side} disk is ${sizeBytes === 0 ? "an empty file" : state}`];
  }
  const doubts: string[] = [];
  for (const { vm, page, hasCorruptPage, volumes } of image.vms) {
    const isEmpty = volumes.every((volume) => isNeverWritten(contentOf(found).disk, volume));
    if (
      isEmpty &&
      compared > 0 &&
      page !== null &&
      page.copy !== "blank" &&
      page.copy !== "inconsistent"
    ) {
      doubts.push(`it claims a copy of ${vm} but holds no data: it may be truncated or zeroed`);
    }
    if (page !== null && hasCorruptPage) {
      doubts.push(`one metadata page of ${vm} is corrupt, and the other may be out of date`);
    }
  }
  // The intent log often covers all written data, so it would excuse even an overwritten file.
  const torn = bad.find((block) => block.side === side && block.isTorn);
  if (torn !== undefined) doubts.push(`block ${torn.lba} is either torn or corrupt`);
  return doubts.map((doubt) => `${side} disk: ${doubt}`);
}

/** An unreadable disk counts as blank, so that corruption on the other disk is still found. */
function contentOf({ disk, image }: FoundDisk): ReadDisk {
  return { disk: disk ?? NO_BYTES, image: image ?? { kind: "blank" } };
}

function failureOf(error: unknown): Failure {
  if (!(error instanceof HarnessError)) throw error;
  const { code, message, hint } = error;
  return { code, message, hint };
}

/**
 * Converts the result of an audit, the comparison of two replicas, to an event and back. A verdict
 * can then be recomputed after the disks are gone. `divergence.ts` defines the `known` and `silent`
 * differences that it counts.
 */
import type { AuditFields } from "../../record/event-fields.ts";
import type { CheckResult, Divergence, RunEvent } from "../../record/types.ts";
import { numberField, textField } from "../shared/events.ts";
import { type Guarded, notJudged } from "../verdict.ts";
import type { VolumeFigures } from "./block-compare.ts";
import type { DiskImage } from "./disk-image.ts";
import type { DivergenceFigures } from "./divergence.ts";

/** The audit results that a verdict uses. */
export interface AuditFigures {
  readonly check: CheckResult;
  /** Null: the disks could not be compared. */
  readonly found: {
    readonly divergence: Divergence;
    readonly isSplit: boolean;
    readonly changed: VolumeFigures["changed"];
    /** The owners of the left and right disk; null if unformatted. */
    readonly hosts: readonly [string | null, string | null];
  } | null;
}

/** Name of the event, whose source is the harness. */
export const AUDIT = "audit";

/** Fields of the event. */
export function auditFields({ figures, check }: Guarded<DivergenceFigures>): AuditFields {
  const { name, verdict, why } = check;
  if (figures === null) return { name, verdict, why, way: null };
  const { divergence, isSplit, changed, left, right } = figures;
  return {
    name,
    verdict,
    why,
    ...divergence,
    isSplit,
    leftHost: hostOf(left),
    rightHost: hostOf(right),
    leftBlocks: changed.left,
    rightBlocks: changed.right,
    bothBlocks: changed.both,
    maps: figures.volumes.map(({ vm, volume, blocks, map }) => ({ vm, volume, blocks, ...map })),
  };
}

/** @throws HarnessError BAD_RECORD for an event without the fields it must have */
export function auditOf(event: RunEvent): AuditFigures {
  const name = textField(event, "name");
  const why = textField(event, "why");
  const verdict = wordOf(event["verdict"], ["pass", "fail", "unknown"]) ?? "unknown";
  const way = wordOf(event["way"], ["none", "one", "two"]);
  const check = event["isSkipped"] === true ? notJudged(name, why) : { name, verdict, why };
  if (way === null) return { check, found: null };
  const unit = wordOf(event["unit"], ["key", "digest"]);
  // A server's audit does not count changes by side.
  const count = (field: string): number =>
    unit !== null && !(field in event) ? 0 : numberField(event, field);
  const counts = { knownBlocks: count("knownBlocks"), silentBlocks: count("silentBlocks") };
  return {
    check,
    found: {
      divergence: { ...(unit === null ? {} : { unit }), ...counts, way },
      isSplit: event["isSplit"] === true,
      changed: {
        left: count("leftBlocks"),
        right: count("rightBlocks"),
        both: count("bothBlocks"),
      },
      hosts: [nameIn(event["leftHost"]), nameIn(event["rightHost"])],
    },
  };
}

export function hostOf(image: DiskImage | null): string | null {
  return image?.kind === "formatted" ? image.host : null;
}

function nameIn(value: unknown): string | null {
  return typeof value === "string" ? value : null;
}

function wordOf<Word extends string>(value: unknown, words: readonly Word[]): Word | null {
  return words.find((word) => word === value) ?? null;
}

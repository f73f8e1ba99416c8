/**
 * The parts of a run folder that `faultline trace` needs, and helpers for their untyped fields. The
 * caller reads the files; this module does no I/O.
 */

import { nameOf } from "../../harness/check/shared/events.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import type { HistoryLine, RunEvent } from "../../harness/record/types.ts";

export type Fields = Readonly<Record<string, unknown>>;

export interface Recorded {
  /** Path of the folder, for the replay command. */
  readonly folder: string;
  /** `plan.json`; null: there is none. */
  readonly plan: Fields | null;
  /** `verdict.json`; null: there is none. */
  readonly verdict: Fields | null;
  /** All of `events.ndjson`: the n-th event is line n. */
  readonly events: readonly RunEvent[];
  /** All of `history.ndjson`. Null if not requested or missing. */
  readonly history: readonly HistoryLine[] | null;
  /** One sentence for each truncated or missing file. */
  readonly gaps: readonly string[];
}

/** Text of a field; null where it has none. */
export function textIn(fields: Fields | null, name: string): string | null {
  const value = fields?.[name];
  return typeof value === "string" ? value : null;
}

export function numberIn(fields: Fields | null, name: string): number | null {
  const value = fields?.[name];
  return typeof value === "number" && Number.isFinite(value) ? value : null;
}

/** Formats any value: a string as is, `?` for undefined, otherwise JSON. */
export function wordOf(value: unknown): string {
  if (value === undefined) return "?";
  return typeof value === "string" ? value : canonicalJson(value);
}

/** Formats microseconds as milliseconds with three decimals. */
export { milliseconds as ms } from "../../harness/check/shared/wording.ts";

/** The name of the process that reported an event. Null for the harness and the invariants. */
export function speakerOf({ source }: RunEvent): string | null {
  const kinds = ["host", "quorum", "switch", "shared"] as const;
  return kinds.map((kind) => nameOf(source, kind)).find((name) => name !== null) ?? null;
}

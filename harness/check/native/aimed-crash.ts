/** Says after which flush of the guest a fault of a series came (chaos/run/steps/aim). */
import { eventsNamed } from "../../record/events.ts";
import type { FlushAim, RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";
import { type FaultInstant, numberField } from "../shared/events.ts";
import { counted } from "../shared/wording.ts";

/** The events that this file reads. */
export const AIM_RESULTS: readonly string[] = ["aimed", "aimed-files", "aim-missed"];

/** Undefined for a fault that came at a random instant. */
export function aimOf(
  { at }: Pick<FaultInstant, "at">,
  events: readonly RunEvent[],
): FlushAim | undefined {
  const aimed = eventsNamed(events, "aimed").find(({ atInjectUs }) => atInjectUs === at);
  if (aimed === undefined) return undefined;
  const named = eventsNamed(events, "aimed-files").find(({ atInjectUs }) => atInjectUs === at);
  return {
    flush: numberField(aimed, "flush"),
    flushes: numberField(aimed, "flushes"),
    isAlone: aimed.isAlone === true,
    files: named?.files ?? [],
  };
}

/** What the one write stores that this fault was aimed at. Undefined for any other fault. */
export function aimedValueOf(
  { at }: Pick<FaultInstant, "at">,
  events: readonly RunEvent[],
): string | undefined {
  return eventsNamed(events, "aimed").find(({ atInjectUs }) => atInjectUs === at)?.value;
}

export function hasMissedAim(
  { at }: Pick<FaultInstant, "at">,
  events: readonly RunEvent[],
): boolean {
  return eventsNamed(events, "aim-missed").some(({ atInjectUs }) => atInjectUs === at);
}

/** Completes "the crash came", such as `after the write's flush 1 of 2, to app.db-wal`. */
export function describeAim({ flush, flushes, isAlone, files }: FlushAim): string {
  if (flush === 0) return "after the write's reply, and before its first flush";
  const which = isAlone
    ? `after the write's flush ${flush} of ${flushes}`
    : "between two flushes under load";
  const [file, ...others] = files;
  if (file === undefined) return which;
  const more = others.length === 0 ? "" : ` and ${counted(others.length, "other file")}`;
  return escapeControls(`${which}, ${isAlone ? "to" : "the first to"} ${file}${more}`);
}

/**
 * Accounts for clock error when a run spans several machines (`--ssh`). The nodes at another site
 * stamp their events with an estimate of the harness's clock. The offset is measured at the start
 * and at the end of a run (event `site-clock`). A check counts only if its verdict holds across the
 * estimates' errors.
 */
import { eventsNamed } from "../../record/events.ts";
import type { RunEvent } from "../../record/types.ts";
import { numberField, textField } from "../shared/events.ts";

/** NTP slews a clock by at most this share. It stands in for a missing second estimate. */
const DRIFT_MAX = 0.0005;

export interface SiteClock {
  readonly site: string;
  readonly nodes: readonly string[];
  /** The most that a time of this site can be wrong by, at any moment of the run. */
  readonly errorUs: number;
}

/** Empty for a run on one machine. */
export function siteClocksIn(events: readonly RunEvent[]): readonly SiteClock[] {
  const estimates = eventsNamed(events, "site-clock");
  return estimates
    .filter((event) => event === estimates.find(({ site }) => site === event.site))
    .map((first) => {
      const last = estimates.findLast(({ site }) => site === first.site) ?? first;
      const driftUs =
        last === first
          ? DRIFT_MAX * (events.at(-1)?.at ?? 0)
          : Math.abs(numberField(last, "offsetUs") - numberField(first, "offsetUs"));
      const atEndUs = Math.ceil(driftUs) + numberField(last, "errorUs");
      const errorUs = Math.max(numberField(first, "errorUs"), atEndUs);
      return { site: textField(first, "site"), nodes: first.nodes ?? [], errorUs };
    });
}

/** The events once for each way in which all clocks can be wrong by their whole error. */
export function extremeTimings(events: readonly RunEvent[]): readonly (readonly RunEvent[])[] {
  const clocks = siteClocksIn(events);
  if (clocks.length === 0) return [];
  return Array.from({ length: 2 ** clocks.length }, (_, signs) => {
    const shifts = new Map(
      clocks.flatMap(({ nodes, errorUs }, index) =>
        nodes.map((node) => [node, (signs >> index) & 1 ? errorUs : -errorUs] as const),
      ),
    );
    return events.map((event) => shifted(event, (node) => shifts.get(node) ?? 0));
  });
}

function shifted(event: RunEvent, shiftOf: (node: string) => number): RunEvent {
  const [, reporter = ""] = event.source.split(" ");
  const fields = Object.entries(event).map(([name, value]) => {
    if (typeof value !== "number" || !(name === "at" || name.endsWith("AtUs")))
      return [name, value];
    // A switch reports this time, but the host stamped it.
    const node = name === "maxIntakeAtUs" ? String(event["host"]) : reporter;
    return [name, value + shiftOf(node)];
  });
  return Object.fromEntries(fields) as RunEvent;
}

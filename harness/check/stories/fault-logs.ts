/** Chooses what the services logged just before and after one fault. */
import { eventsNamed } from "../../record/events.ts";
import type { Story } from "../../record/story.ts";
import type { RunEvent } from "../../record/types.ts";
import { type FaultSpan, faultSpansOf } from "../durability/interrupted.ts";

/** A restart logs more than a service under load. */
export const LINES_AROUND = { before: 6, after: 12 } as const;
export const LINE_LENGTH_MAX = 240;

export function logAround({ from }: FaultSpan, events: readonly RunEvent[]): Story["log"] {
  const until =
    faultSpansOf(events).find((span) => span.from > from)?.from ?? Number.POSITIVE_INFINITY;
  const ofServices = eventsNamed(events, "log")
    .filter(({ at }) => at < until)
    .map(({ at, process = "", line = "" }) => ({
      source: process,
      text: line.slice(0, LINE_LENGTH_MAX),
      isAfter: at >= from,
    }));
  const ofGuest = eventsNamed(events, "guest-log-around")
    .filter(({ atInjectUs }) => atInjectUs === from)
    .flatMap(({ host, before = [], after = [] }) =>
      [...before, ...after].map((text, index) => ({
        source: `guest on ${host}`,
        text,
        isAfter: index >= before.length,
      })),
    );
  return [
    ...ofServices.filter(({ isAfter }) => !isAfter).slice(-LINES_AROUND.before),
    ...ofGuest.filter(({ isAfter }) => !isAfter),
    ...ofGuest.filter(({ isAfter }) => isAfter),
    ...ofServices.filter(({ isAfter }) => isAfter).slice(0, LINES_AROUND.after),
  ];
}

/**
 * Explains a lost write whose service outlived the fault. That service has lost no memory, so the
 * evidence is in what it and its workers logged while the crashed service was away.
 */
import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";
import { faultSpansOf } from "../durability/interrupted.ts";
import { errorsBetween } from "../logs/quotes.ts";

export interface SurvivorFinding {
  /** The service that the write was sent to. */
  readonly service: string;
  /** The errors of the services that stayed up, in sentences. Undefined if they logged none. */
  readonly errors: string | undefined;
}

const QUOTED_MAX = 2;

/**
 * Undefined if the service that gets the writes has crashed, or the record does not name it.
 * @param at the start of the fault that hit the write, or else the time at which it was sent
 */
export function survivorFindingOf(
  events: readonly RunEvent[],
  at: Micros | undefined,
): SurvivorFinding | undefined {
  const { service, at: loadAt = 0 } = eventsNamed(events, "write-receiver").at(-1) ?? {};
  const spans = faultSpansOf(events);
  const faultAt = spans.findLast(({ from }) => at !== undefined && from <= at)?.from;
  if (service === undefined || faultAt === undefined) return undefined;
  const endAt = eventsNamed(events, "teardown")[0]?.at ?? Number.POSITIVE_INFINITY;
  const exits = eventsNamed(events, "exit").filter((it) => it.at >= faultAt && it.at < endAt);
  const crashed = new Set(exits.map(({ process }) => process));
  if (crashed.has(service)) return undefined;
  const until = spans.find(({ from }) => from > faultAt)?.from ?? endAt;
  const sentences = errorsBetween(events, { loadAt, from: faultAt }, until)
    .filter(({ source }) => !crashed.has(source))
    .slice(-QUOTED_MAX)
    .map(({ source, text }) => `After the fault, ${source} logged "${text}".`);
  return {
    service,
    errors: sentences.length === 0 ? undefined : escapeControls(sentences.join(" ")),
  };
}

export function survivorRemedyOf({ service, errors }: SurvivorFinding): string {
  const fact = `The service ${service} acknowledged the write, and never crashed.`;
  return errors === undefined
    ? `${fact} No service that stayed up logged an error. Reply only after the write is committed, and retry a job until its store has committed it.`
    : `${fact} ${errors} If that is a job of this write, retry the job until it succeeds. Otherwise reply only after the write is committed.`;
}

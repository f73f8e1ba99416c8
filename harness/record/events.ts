/**
 * The types of the events in `events.ndjson`. The compiler checks their names and fields, so after
 * a rename a checker cannot silently match nothing. Add a new event to event-fields.ts.
 */
import type { EventFields } from "./event-fields.ts";

export type EventName = keyof EventFields;

/** What a reporter must give. With several VMs, `vm` names the one that the event concerns. */
export type FieldsOf<Name extends EventName> = Readonly<EventFields[Name]> & {
  readonly vm?: string;
};

/** An event's name with its fields, as the nodes' cores emit them. */
export type Note = { [Name in EventName]: { readonly what: Name } & FieldsOf<Name> }[EventName];

interface Envelope {
  /** Microseconds since the start of the run. */
  readonly at: number;
  /** `host a`, `quorum q1`, `switch s1`, `harness` or `invariant`. */
  readonly source: string;
  readonly [field: string]: unknown;
}

/**
 * One line of `events.ndjson`. Testing `what` narrows it. Its fields are optional, because a stored
 * record may be damaged: checkers read those that they compute with through check/shared/events.ts.
 */
export type RunEvent = {
  [Name in EventName]: Envelope & { readonly what: Name } & Partial<FieldsOf<Name>>;
}[EventName];

export type StoredEvent<Name extends EventName> = Extract<RunEvent, { readonly what: Name }>;

/** An event that has all its fields. */
export type EventOf<Name extends EventName> = StoredEvent<Name> & FieldsOf<Name>;

/** The events of one name, in their order. */
export function eventsNamed<Name extends EventName>(
  events: readonly RunEvent[],
  what: Name,
): readonly StoredEvent<Name>[] {
  return events.filter((event): event is StoredEvent<Name> => event.what === what);
}

/** Narrows an event of a running cluster, which has all its fields. It tests only the name. */
export function isEvent<Name extends EventName>(
  event: RunEvent | null | undefined,
  what: Name,
): event is EventOf<Name> {
  return event?.what === what;
}

/**
 * Admits an event from a file or another process. A name that this version does not know is kept:
 * it matches no checker, and reports print its fields as they are.
 */
export function asRunEvent(event: Envelope & { readonly what: string }): RunEvent {
  return event as RunEvent;
}

/** The names of operator commands in a plan's steps and in the record. */
export const OPERATOR_COMMANDS = [
  "resolve",
  "force-boot",
  "switch-over",
  "migrate",
  "level",
  "drain",
  "undrain",
  "protect",
  "unprotect",
  "dr-failover",
  "dr-failback",
] as const;

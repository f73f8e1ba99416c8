/**
 * The names and states of the events in `events.ndjson`. Checkers select events by these two, so
 * the compiler checks both: after a rename, a checker cannot silently match nothing. Add new events
 * here, and their fields to docs/reference/record.md.
 */

/** The values of `state`, for each event that has one. */
export interface EventStates {
  fault: "injected" | "healed";
  session: "open" | "closed";
  claim: "sent" | "granted" | "refused" | "cancelled";
  vm: "booting" | "ready" | "announced" | "suspended" | "resumed" | "stopped" | "trapped";
  resync: "started" | "progress" | "done" | "interrupted";
  lockstep: "joining" | "on" | "off" | "passed" | "took";
  operator: "accepted" | "done" | "refused";
  token: "granted" | "wrote" | "rejected";
  announce: "accepted" | "ignored";
}

type HarnessEvent =
  | "asked"
  | "audit"
  | "connections"
  | "converged"
  | "distance"
  | "exit"
  | "handed-over"
  | "never-served"
  | "not-converged"
  | "not-quiet"
  | "not-reached"
  | "not-redundant"
  | "passed-over"
  | "promoted"
  | "proof"
  | "redundancy"
  | "stray-output"
  | "system"
  | "teardown"
  | "threw"
  | "violation";
type ProcessEvent = "started" | "ended" | "failed" | "invariant" | "mark";
type HostEvent =
  | "page"
  | "suspect"
  | "state"
  | "saved"
  | "pool"
  | "alert"
  | "health"
  | "repaired"
  | "reattached";
type QuorumEvent = "granted" | "registered" | "overridden" | "refused" | "behind" | "stale";
type SwitchEvent = "way" | "unfollowed" | "sessions-reset" | "outputs" | "byte-conflict";
type DrEvent = "dr-role" | "dr-lag" | "dr-synced" | "dr-saved";
type StatelessEvent = DrEvent | HarnessEvent | ProcessEvent | HostEvent | QuorumEvent | SwitchEvent;

export type EventKind =
  | { readonly what: StatelessEvent }
  | {
      [Name in keyof EventStates]: { readonly what: Name; readonly state?: EventStates[Name] };
    }[keyof EventStates];

export type EventName = EventKind["what"];

interface Envelope {
  /** Microseconds since the start of the run. */
  readonly at: number;
  /** `host a`, `quorum q1`, `switch s1`, `harness` or `invariant`. */
  readonly source: string;
  /** A stored record may be damaged, so readers validate the other fields that they use. */
  readonly [field: string]: unknown;
}

/** One line of `events.ndjson`. */
export type RunEvent = Envelope & EventKind;

/**
 * Admits an event from a file or another process. A name that this version does not know is kept:
 * it matches no checker, and reports print its fields as they are.
 */
export function asRunEvent(event: Envelope & { readonly what: string }): RunEvent {
  return event as RunEvent;
}

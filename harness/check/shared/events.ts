/**
 * Helpers with which checkers read a run's events: validated fields, and when faults were injected
 * and healed. docs/internals/events.md describes each field.
 */

import { RECOVERY_HOST, RECOVERY_SOURCE } from "../../record/dr.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { HarnessError } from "../../support/errors.ts";

/** @throws HarnessError BAD_RECORD when the field is no text */
export function textField(event: RunEvent, field: string): string {
  const value = event[field];
  if (typeof value !== "string") throw malformed(event, field, "a string");
  return value;
}

/** @throws HarnessError BAD_RECORD when the field is no finite number */
export function numberField(event: RunEvent, field: string): number {
  const value = event[field];
  if (typeof value !== "number" || !Number.isFinite(value)) {
    throw malformed(event, field, "a number");
  }
  return value;
}

/** Name of the process behind a source of this kind: `a` for `host a`; null for other kinds. */
export function nameOf(
  source: string,
  kind: "host" | "quorum" | "switch" | "shared",
): string | null {
  return source.startsWith(`${kind} `) ? source.slice(kind.length + 1) : null;
}

/** The host of an event's source, at either site. Null for any other process. */
export function guestHostOf(source: string): string | null {
  return source === RECOVERY_SOURCE ? RECOVERY_HOST : nameOf(source, "host");
}

/** A fault `stops` a host or its links outright, or `degrades` them. */
export type Disruption = "stops" | "degrades";

/** One injected fault. */
export interface FaultInstant {
  readonly fault: string;
  readonly target: string;
  /** Immediately before the injecting call. */
  readonly at: Micros;
  /** Tells apart equal faults of one instant. */
  readonly stepNumber?: number;
}

/** Injected faults in the order of their instants. */
export function faultsOf(events: readonly RunEvent[]): readonly FaultInstant[] {
  return events
    .filter(
      (event) => event.source === "harness" && event.what === "fault" && event.state === "injected",
    )
    .map((event) => ({
      fault: textField(event, "fault"),
      target: textField(event, "target"),
      at: numberField(event, "atInjectUs"),
      ...(typeof event["step"] === "number" && { stepNumber: event["step"] }),
    }))
    .sort((left, right) => left.at - right.at);
}

/** A host has announced to the network switches that it runs the VM, to get its clients. */
export function isAnnouncement({ source, what, state }: RunEvent): boolean {
  return nameOf(source, "host") !== null && what === "vm" && state === "announced";
}

/** When the fault was healed; infinity if it never was. */
export function healedAt(
  { fault, target, at, stepNumber }: FaultInstant,
  events: readonly RunEvent[],
): Micros {
  const healed = events.find(
    (event) =>
      event.what === "fault" &&
      event.state === "healed" &&
      event.atInjectUs === at &&
      (stepNumber === undefined || (event.step ?? stepNumber) === stepNumber) &&
      event.fault === fault &&
      event.target === target,
  );
  return healed?.at ?? Number.POSITIVE_INFINITY;
}

function malformed(event: RunEvent, field: string, expected: string): HarnessError {
  const value = event[field];
  const found = value === undefined ? "nothing" : JSON.stringify(value);
  const name = `event "${event.what}" of ${event.source} at ${event.at} µs`;
  return new HarnessError("BAD_RECORD", `${name}: "${field}" must be ${expected}, found ${found}`, {
    hint: "Compare the event with docs/internals/events.md.",
  });
}

/** The connections that were reset, as reported by the switches, which outlive the hosts. */
export function resetsIn(events: readonly RunEvent[]): number {
  const counts = events.flatMap(({ source, what, count: sessions }) => {
    const isReset = source.startsWith("switch ") && what === "sessions-reset";
    return isReset && typeof sessions === "number" ? sessions : [];
  });
  return counts.reduce((sum, sessions) => sum + sessions, 0);
}

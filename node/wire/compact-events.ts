/** Bounds the event log of a process that may run for weeks. */

/** Each of these fields has few values. Together they tell which earlier event an event replaces. */
const KIND_FIELDS = ["source", "what", "vm", "state", "code", "process", "mark"] as const;

/**
 * Keeps the `recent` last events, and before them the last of each kind. A reader that starts late
 * therefore still finds the present state, however long ago it was reported.
 */
export function compactEvents<Event>(
  events: readonly Event[],
  recent: number,
  fieldsOf: (event: Event) => object,
): Event[] {
  const cut = Math.max(0, events.length - recent);
  const lastOfKind = new Map<string, Event>();
  for (const event of events.slice(0, cut)) {
    const fields = fieldsOf(event);
    const kind = JSON.stringify(KIND_FIELDS.map((name): unknown => Reflect.get(fields, name)));
    // Deleting first keeps the map in the order of the events.
    lastOfKind.delete(kind);
    lastOfKind.set(kind, event);
  }
  return [...lastOfKind.values(), ...events.slice(cut)];
}

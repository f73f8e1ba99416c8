/**
 * The door of `events.ndjson`. Its first event has the file's version as `schema`, so that each
 * line stays one event. Releases up to 0.12.0 wrote none, which is schema 1.
 */
import { escapeControls } from "../../support/input/escape.ts";
import { eventsNamed, type RunEvent } from "../events.ts";
import { isFields, type Parsed, parseEvent } from "../parse.ts";
import { EVENTS_SCHEMA, knownSchema } from "../schemas.ts";
import { numberOf } from "./fields.ts";

/** How releases without the event `guest-exited` worded the trap of a program that exited. */
const OWN_EXIT = /^\S+ (ended|did not start) \(exit status/;
const FAULT_PHASE_ENDS = ["converged", "not-converged", "not-redundant"];
const GUEST_PHASES = ["guest-progress", "guest-mounted", "guest-booted", "guest-power"];

export class EventsDoor {
  readonly #name: string;
  readonly #held: RunEvent[] = [];
  #schema: number | null = null;

  constructor(name: string) {
    this.#name = name;
  }

  /**
   * Validates the next line. Its value is null if the door holds it back for `release`.
   *
   * @throws HarnessError BAD_RECORD if a newer release wrote the file
   */
  admit(value: unknown): Parsed<RunEvent | null> {
    let event = value;
    // The version is read first, since a newer file may begin in any other way.
    if (this.#schema === null && isFields(value)) {
      const { schema = 1, ...first } = value;
      this.#schema = knownSchema(schema, EVENTS_SCHEMA, this.#name);
      event = first;
    }
    const parsed = parseEvent(event);
    if (!parsed.ok || this.#schema === EVENTS_SCHEMA) return parsed;
    this.#held.push(parsed.value);
    return { ok: true, value: null };
  }

  /** The events that were held back, upgraded: all of an older file, and none of a current one. */
  release(): readonly RunEvent[] {
    return eventsFromSchema1(this.#held);
  }
}

/** One event for each stored event, since `trace` names them by their lines. */
export function eventsFromSchema1(events: readonly RunEvent[]): readonly RunEvent[] {
  const reported = new Set(eventsNamed(events, "guest-exited").map(({ why }) => why));
  const loads = eventsNamed(events, "guest-load");
  const lastWords = lastProgressIn(events);
  return events.map((event): RunEvent => {
    if (event.what === "guest-progress" && lastWords.has(event))
      return { ...event, what: "guest-log", host: hostOf(event), last: event.line ?? "" };
    if (event.what === "vm") {
      const isOwnExit = event.state === "trapped" && OWN_EXIT.test(String(event.why));
      return isOwnExit && !reported.has(event.why) ? { ...event, isOwnExit } : event;
    }
    // Up to 0.11.0 no event says whose volume it is, and there is no better evidence.
    if (event.what === "guest-volume") return { isOfServer: true, ...event };
    // Release 0.10.0 reported only the changes of the load.
    if (event.what === "guest-load" && event.busyShare === undefined) {
      const untilUs = loads[loads.indexOf(event) + 1]?.at ?? null;
      return { ...event, busyShare: event.isBusy === true ? 1 : 0, untilUs };
    }
    const text = warningFor(event, events);
    return text === null ? event : { ...event, what: "guest-warning", text: escapeControls(text) };
  });
}

const hostOf = ({ source }: RunEvent): string => source.slice(source.indexOf(" ") + 1);

/**
 * Releases without `guest-log` have a guest's last line only in its reports of progress. This is the
 * last one of each host in the fault phase, unless the guest has begun another phase since.
 */
function lastProgressIn(events: readonly RunEvent[]): ReadonlySet<RunEvent> {
  if (eventsNamed(events, "guest-log").length > 0) return new Set();
  const to = events.find(({ what }) => FAULT_PHASE_ENDS.includes(what))?.at ?? 0;
  const ofGuests = events.filter(
    ({ at, what, state }) =>
      at <= to && (GUEST_PHASES.includes(what) || (what === "vm" && state === "announced")),
  );
  return new Set(new Map(ofGuests.map((event) => [event.source, event])).values());
}

/** Two kinds of events are no longer written, and only ever led to a warning. */
function warningFor(event: RunEvent, events: readonly RunEvent[]): string | null {
  const name: string = event.what;
  if (name !== "guest-data" && name !== "files-lost") return null;
  const alike = events.filter(
    ({ what, volume }) => what === event.what && volume === event["volume"],
  );
  // Up to 0.9.0: the folders in which a compose service kept unmirrored data.
  if (name === "guest-data") {
    const folders = [...new Set(alike.flatMap(({ outside = [] }) => outside))].join(", ");
    return folders === "" ? null : `The service wrote data to ${folders}, which is not mirrored.`;
  }
  // Release 0.11.0 counted the files that a reboot had lost, and named one.
  const { volume, members = [], example = "" } = alike[0] ?? event;
  const total = alike.reduce((sum, { count }) => sum + numberOf(count), 0);
  const files = `${total.toLocaleString("en-US")} ${total === 1 ? "file" : "files"}`;
  return `The failover lost or emptied at least ${files} written under load to the volume ${String(volume)} of ${[members].flat().join(", ")}, such as ${String(example)}. If they matter, add a read for them to the request file, and fsync each file and its folder before the reply.`;
}

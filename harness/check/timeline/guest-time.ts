/**
 * Separates a native guest's share of an outage from the hosts'. The check `liveness` bounds the
 * hosts' share. The user bounds the guest's, with the deadline and the gates.
 */

import { eventsNamed } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import { guestStarts } from "../native/guest-starts.ts";
import { solePeriods, unbroken } from "../pair/sole-periods.ts";
import { type Gap, joined } from "../recovery/gaps.ts";
import { faultsOf, guestHostOf, isAnnouncement, nameOf } from "../shared/events.ts";

export interface GuestState {
  readonly host: string;
  /** A guest is `starting` from the mount of its disk, or the boot of its operating system. */
  readonly phase: "starting" | "serving";
  readonly since: Micros;
}

export interface GuestSpan extends Gap {
  readonly host: string;
}

interface Clients {
  /** Requests pass through the user's code, which may fail although the guest serves. */
  readonly hasApplication?: boolean | undefined;
  /** The switches that they use. Default: any. */
  readonly switches?: readonly string[];
}

class Guests {
  /** By host. */
  readonly states = new Map<string, GuestState>();
  readonly #suspended = new Set<string>();
  readonly #waitingForDisk = new Set<string>();
  /** By switch, the host that it sends clients to. */
  readonly #routes = new Map<string, unknown>();
  readonly #starts: ReadonlySet<RunEvent>;

  constructor(events: readonly RunEvent[]) {
    const isCheckpointed = eventsNamed(events, "guest")[0]?.isCheckpointed === true;
    // Such a guest continues its boot on the next host.
    const announced = eventsNamed(events, "vm").filter(({ state }) => state === "announced");
    this.#starts = new Set(isCheckpointed ? announced : guestStarts(events));
  }

  take(event: RunEvent): void {
    const host = guestHostOf(event.source);
    const switchName = nameOf(event.source, "switch");
    if (event.what === "exit") this.#forget(String(event.process));
    if (host !== null) this.#takeOfHost(host, event);
    if (switchName === null) return;
    if (event.what === "unfollowed") this.#routes.delete(switchName);
    if (event.what === "announce" && event.state === "accepted")
      this.#routes.set(switchName, event.host);
  }

  /** Whether this host has done all that a reply needs of it. */
  isUpToGuest({ host, phase }: GuestState, { hasApplication, switches }: Clients): boolean {
    if (this.#suspended.has(host) || this.#waitingForDisk.has(host)) return false;
    if (phase === "starting") return true;
    const used = switches ?? [...this.#routes.keys()];
    return hasApplication === true && used.some((name) => this.#routes.get(name) === host);
  }

  #takeOfHost(host: string, event: RunEvent): void {
    const { what, at: since } = event;
    if (what === "guest-mounted" || what === "guest-booted")
      this.states.set(host, { host, phase: "starting", since });
    if (this.#starts.has(event) || (what === "guest-power" && event["state"] === "on"))
      this.states.set(host, { host, phase: "serving", since });
    if (what === "guest-disk-wait" && event["isOver"] === true) this.#waitingForDisk.delete(host);
    if (what === "guest-disk-wait" && event["isOver"] === false) this.#waitingForDisk.add(host);
    // At a replica site, the VM runs without its guest.
    if (what === "dr-role" && event["role"] === "replica") this.states.delete(host);
    if (what === "guest-power" && event["state"] !== "on") this.states.delete(host);
    if (event.what !== "vm") return;
    if (event.state === "suspended") this.#suspended.add(host);
    if (event.state === "resumed") this.#suspended.delete(host);
    if (["booting", "stopped", "trapped"].includes(String(event.state))) this.#forget(host);
  }

  #forget(name: string): void {
    for (const known of [this.states, this.#suspended, this.#waitingForDisk, this.#routes])
      known.delete(name);
  }
}

/** In order of time. Empty for a guest that is not native. */
function eventsOfGuest(events: readonly RunEvent[]): readonly RunEvent[] {
  if (eventsNamed(events, "guest").length === 0) return [];
  return events.toSorted((left, right) => left.at - right.at);
}

/** The times in which clients waited only for the guest, or for the application in front of it. */
export function guestSpansIn(events: readonly RunEvent[], clients: Clients): readonly GuestSpan[] {
  const ordered = eventsOfGuest(events);
  const guests = new Guests(ordered);
  const spans: { host: string; from: Micros; to: Micros }[] = [];
  for (const [index, event] of ordered.entries()) {
    guests.take(event);
    const to = ordered[index + 1]?.at ?? event.at;
    for (const state of guests.states.values()) {
      if (!guests.isUpToGuest(state, clients)) continue;
      const last = spans.findLast(({ host }) => host === state.host);
      if (last?.to === event.at) last.to = to;
      else spans.push({ host: state.host, from: event.at, to });
    }
  }
  return spans;
}

/** The newest guest at that time. Undefined if there was none, or if its host held it up. */
export function guestStateAt(events: readonly RunEvent[], at: Micros): GuestState | undefined {
  const ordered = eventsOfGuest(events).filter((event) => event.at <= at);
  const guests = new Guests(ordered);
  for (const event of ordered) guests.take(event);
  return [...guests.states.values()]
    .sort((left, right) => right.since - left.since)
    .find((state) => guests.isUpToGuest(state, { hasApplication: true }));
}

/**
 * From a fault until a host may go on alone, or until a VM runs again from its checkpoint. An active
 * host holds its guest's replies meanwhile.
 */
export function failoversIn(events: readonly RunEvent[]): readonly Gap[] {
  return joined([...untilAlone(events), ...untilResumed(events)]);
}

/** A host announces such a VM before QEMU has loaded it. */
function untilResumed(events: readonly RunEvent[]): readonly Gap[] {
  const announcements = events.filter(isAnnouncement);
  return eventsNamed(events, "guest-resumed").flatMap(({ source, at: to }) => {
    const last = announcements.findLast(({ at }) => at <= to);
    return last?.source === source ? { from: last.at, to } : [];
  });
}

function untilAlone(events: readonly RunEvent[]): readonly Gap[] {
  const faults = faultsOf(events);
  return unbroken(solePeriods(events)).flatMap(({ from: to }, index, periods) => {
    const pairedAt = periods[index - 1]?.until ?? 0;
    const fault = faults.findLast(({ at }) => at >= pairedAt && at <= to);
    return fault === undefined ? [] : { from: fault.at, to };
  });
}

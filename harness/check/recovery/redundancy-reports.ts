/**
 * Reads from a system's events when it reported that it could survive a failure, and when not. A
 * pair can while both hosts are `duplex`, and a pool while the VM runs and every host is a member.
 * For other systems the harness records the event `redundancy`.
 */
import type { Micros, RunEvent } from "../../record/types.ts";
import { isAnnouncement, nameOf } from "../shared/events.ts";

export interface RedundancyChange {
  readonly at: Micros;
  /** `pre-elected`: the copies are in sync, but only one host may continue without the other. */
  readonly state: "redundant" | "pre-elected" | "lost";
}

/** Follows the events of one VM, or of a system without VMs. */
export class RedundancyReports {
  readonly #hosts = new Map<string, string | null>();
  #active: string | null = null;
  #recorded: boolean | undefined;
  #state: RedundancyChange["state"] = "lost";
  #isTornDown = false;

  /** Returns the changes that these further events bring. A system starts without redundancy. */
  take(events: readonly RunEvent[]): readonly RedundancyChange[] {
    const changes: RedundancyChange[] = [];
    for (const event of events.toSorted((left, right) => left.at - right.at)) {
      this.#isTornDown ||= event.source === "harness" && event.what === "teardown";
      if (this.#isTornDown) break;
      this.#apply(event);
      const state = this.#derive();
      if (state !== this.#state) changes.push({ at: event.at, state });
      this.#state = state;
    }
    return changes;
  }

  #apply(event: RunEvent): void {
    const host = nameOf(event.source, "host");
    if (event.what === "redundancy") this.#recorded = event.isRedundant === true;
    if (isAnnouncement(event)) this.#active = host;
    if (host !== null && event.what === "state" && typeof event.derived === "string")
      this.#setHost(host, event.derived);
    if (event.what !== "exit" || typeof event.process !== "string") return;
    const ended = nameOf(event.process, "host") ?? event.process;
    if (this.#hosts.has(ended)) this.#setHost(ended, null);
  }

  #setHost(host: string, state: string | null): void {
    this.#hosts.set(host, state);
    if (host === this.#active) this.#active = null;
  }

  #derive(): RedundancyChange["state"] {
    if (this.#recorded !== undefined) return this.#recorded ? "redundant" : "lost";
    const states = [...this.#hosts.values()];
    const areAll = (...wanted: readonly unknown[]): boolean =>
      states.length >= 2 && states.every((state) => wanted.includes(state));
    if (areAll("duplex") || (areAll("member") && this.#active !== null)) return "redundant";
    return areAll("duplex", "pre-elected") ? "pre-elected" : "lost";
  }
}

/** The first report of redundancy after `at`. It is `at` if none was lost, and else infinite. */
export function firstReturnAfter(at: Micros, events: readonly RunEvent[]): Micros {
  return firstReturnIn(at, new RedundancyReports().take(events));
}

export function firstReturnIn(at: Micros, changes: readonly RedundancyChange[]): Micros {
  const restored = changes.find((change) => change.at >= at && change.state === "redundant");
  return restored?.at ?? (changes.at(-1)?.state === "redundant" ? at : Infinity);
}

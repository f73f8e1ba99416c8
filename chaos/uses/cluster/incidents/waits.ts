/** Finds the waits in an incident that are no part of a failover, and may be most of its downtime. */
import { isEvent } from "../../../../harness/record/events.ts";
import type { Incident, Wait } from "../../../../harness/record/incidents.ts";
import type { Micros, RunEvent } from "../../../../harness/record/types.ts";
import type { VmStatus } from "../control/control.ts";
import { SILENT_US } from "./gaps.ts";

export interface Situation {
  readonly now: Micros;
  readonly vm: VmStatus;
  readonly silentSites: readonly string[];
  /** The application's, and the switch there. */
  readonly site: string | undefined;
  readonly switchName: string | undefined;
}

/** Follows one VM. */
export class Waits {
  #incident: string | undefined;
  #since = new Map<string, Micros>();
  #found = new Map<string, Wait>();
  /** The switches without a path to the VM. */
  readonly #cutOff = new Set<string | undefined>();

  /** Takes the VM's events since the last call. */
  follow(events: readonly RunEvent[]): void {
    for (const event of events) {
      const [, name] = event.source.split(" ");
      if (isEvent(event, "exit")) this.#cutOff.add(event.process);
      if (isEvent(event, "unfollowed")) this.#cutOff.add(name);
      if (isEvent(event, "announce") && event.state === "accepted") this.#cutOff.delete(name);
    }
  }

  /**
   * A failover passes through both states, so a wait counts once it has lasted as long as a silence.
   * @param incident the start of the open one
   */
  take(incident: string, situation: Situation): Pick<Incident, "waits"> {
    if (incident !== this.#incident) {
      this.#incident = incident;
      this.#since = new Map();
      this.#found = new Map();
    }
    const { now, switchName } = situation;
    const waits = waitsIn(situation, this.#cutOff.has(switchName));
    const present = new Map(waits.map((wait) => [JSON.stringify(wait), wait]));
    this.#since = new Map([...present.keys()].map((key) => [key, this.#since.get(key) ?? now]));
    for (const [key, wait] of present)
      if (now - (this.#since.get(key) ?? now) >= SILENT_US) this.#found.set(key, wait);
    return this.#found.size === 0 ? {} : { waits: [...this.#found.values()] };
  }
}

/** Silence alone proves no lost site, because a slow guest may answer one site's ping long before another's. */
function waitsIn({ vm, silentSites, site }: Situation, isCutOff: boolean): readonly Wait[] {
  if (vm.active === null) return hostsWithoutQuorum(vm).map((host) => ({ for: "quorum", host }));
  const isServedElsewhere = silentSites.length < vm.clients.length;
  return site !== undefined && isCutOff && isServedElsewhere && silentSites.includes(site)
    ? [{ for: "site", site }]
    : [];
}

/** A host that may continue standalone needs no quorum service, however long its guest boots. */
function hostsWithoutQuorum({ hosts, health = [] }: VmStatus): readonly string[] {
  if (hosts.some(({ alive, right }) => alive && right === "sole")) return [];
  return health
    .filter(({ components }) => {
      const services = components.filter(({ name }) => /^q\d$/.test(name));
      return services.length > 0 && services.every(({ state }) => state !== "ok");
    })
    .map(({ host }) => host);
}

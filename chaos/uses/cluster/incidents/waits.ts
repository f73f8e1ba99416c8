/** Finds the waits in an incident that are no part of a failover, and may be most of its downtime. */
import type { Incident, Wait } from "../../../../harness/record/incidents.ts";
import type { Micros } from "../../../../harness/record/types.ts";
import type { VmStatus } from "../control/control.ts";
import { SILENT_US } from "./gaps.ts";

export interface Situation {
  readonly now: Micros;
  readonly vm: VmStatus;
  readonly silentSites: readonly string[];
  /** The application's. */
  readonly site: string | undefined;
}

/** Follows one VM. */
export class Waits {
  #incident: string | undefined;
  #since = new Map<string, Micros>();
  #found = new Map<string, Wait>();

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
    const { now } = situation;
    const present = new Map(waitsIn(situation).map((wait) => [JSON.stringify(wait), wait]));
    this.#since = new Map([...present.keys()].map((key) => [key, this.#since.get(key) ?? now]));
    for (const [key, wait] of present)
      if (now - (this.#since.get(key) ?? now) >= SILENT_US) this.#found.set(key, wait);
    return this.#found.size === 0 ? {} : { waits: [...this.#found.values()] };
  }
}

function waitsIn({ vm, silentSites, site }: Situation): readonly Wait[] {
  if (vm.active === null) return hostsWithoutQuorum(vm).map((host) => ({ for: "quorum", host }));
  const isServedElsewhere = silentSites.length < vm.clients.length;
  return site !== undefined && isServedElsewhere && silentSites.includes(site)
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

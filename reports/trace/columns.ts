/**
 * Computes the state columns of `faultline trace`: one narrow column per process, folded from the
 * events so far.
 *
 * A host's letter is its reported state, unless the harness saw it die or pause, which it cannot
 * report. The other processes' columns point to a host. A quorum service's shows the grant holder:
 * the host that may continue without its peer. A switch forwards clients, and its column shows the
 * host that gets them.
 */
import { nameOf } from "../../harness/check/shared/events.ts";
import type { RunEvent } from "../../harness/record/types.ts";
import { textIn } from "./recorded.ts";

/**
 * The letter and name of each state. Every report and command uses this name. A capital letter
 * means that the host has the VM: it has announced that to the switches, and not withdrawn it.
 */
export const HOST_STATES = {
  unheard: { letter: ".", meaning: "no report yet" },
  starting: { letter: "o", meaning: "starting" },
  joining: { letter: "j", meaning: "joining lockstep" },
  duplex: { letter: "d", meaning: "redundant" },
  "pre-elected": { letter: "e", meaning: "in sync (pre-elected)" },
  simplex: { letter: "s", meaning: "standalone" },
  unprotected: { letter: "u", meaning: "unprotected" },
  "resync-source": { letter: "f", meaning: "resync source" },
  "resync-target": { letter: "t", meaning: "resync target" },
  redirect: { letter: "r", meaning: "sharing one disk" },
  blocked: { letter: "w", meaning: "waiting" },
  suspended: { letter: "w", meaning: "waiting" },
  stopped: { letter: "h", meaning: "halted (the VMs differ)" },
  "split-brain": { letter: "y", meaning: "in split brain" },
  primary: { letter: "p", meaning: "primary" },
  standby: { letter: "b", meaning: "standby" },
  peer: { letter: "a", meaning: "serving as a peer" },
  waiting: { letter: "w", meaning: "waiting" },
  healthy: { letter: "k", meaning: "healthy" },
  running: { letter: "g", meaning: "running (no health check)" },
  member: { letter: "m", meaning: "in the pool" },
  fenced: { letter: "n", meaning: "fenced" },
  paused: { letter: "z", meaning: "frozen" },
  dead: { letter: "x", meaning: "down" },
  unknown: { letter: "?", meaning: "unknown" },
} as const satisfies Record<string, { readonly letter: string; readonly meaning: string }>;

export type HostState = keyof typeof HOST_STATES;

export function stateName(state: string): string {
  return isState(state) ? HOST_STATES[state].meaning : state;
}

/** Rewrites the `hosts` text of an event, which keeps the protocol's spelling, with these names. */
export function plainHosts(hosts: string): string {
  return hosts
    .replaceAll(/, right \w+/g, "")
    .replaceAll(/(?<=(?:^|[;:] )[\w-]+ )[a-z-]+(?=[,;]|$)/g, stateName);
}

export interface HostCell {
  readonly state: HostState;
  readonly hasVm: boolean;
}

/** A quorum service or a switch. */
export interface PointerCell {
  readonly isDead: boolean;
  /** The grant holder or the switch's active host. Null: none. Undefined: not reported yet. */
  readonly host: string | null | undefined;
}

/** Sorted by name. */
export interface Processes {
  readonly hosts: readonly string[];
  readonly services: readonly string[];
  readonly switches: readonly string[];
}

/** The state after an event: one entry per process, in the order of `Processes`. */
export interface Snapshot {
  readonly hosts: readonly HostCell[];
  readonly services: readonly PointerCell[];
  readonly switches: readonly PointerCell[];
}

export interface Columns {
  /** Events must arrive in time order. */
  take(event: RunEvent): void;
  /** The state so far. Later events do not modify the returned value. */
  snapshot(): Snapshot;
}

/** With more services and switches than this, only hosts get a column, to keep the table narrow. */
const POINTERS_MAX = 4;

/** Every process that emitted an event, and every host that an event names. */
export function processesIn(events: readonly RunEvent[]): Processes {
  const hosts = new Set<string>();
  const services = new Set<string>();
  const switches = new Set<string>();
  for (const { source, ...event } of events) {
    const host = nameOf(source, "host") ?? textIn(event, "host");
    const service = nameOf(source, "quorum");
    const name = nameOf(source, "switch");
    if (host !== null) hosts.add(host);
    if (service !== null) services.add(service);
    if (name !== null) switches.add(name);
  }
  return { hosts: sorted(hosts), services: sorted(services), switches: sorted(switches) };
}

export function hasPointerColumns({ services, switches }: Processes): boolean {
  return services.length + switches.length <= POINTERS_MAX;
}

/** @param vm the VM whose states are shown; null if the events name none */
export function createColumns(processes: Processes, vm: string | null): Columns {
  const hosts = new Map(processes.hosts.map((name) => [name, newHost()]));
  const services = new Map(processes.services.map((name) => [name, newPointer()]));
  const switches = new Map(processes.switches.map((name) => [name, newPointer()]));
  let shown: Snapshot | null = null;
  return {
    take(event) {
      const named = textIn(event, "vm");
      const isOther = named !== null && vm !== null && named !== vm;
      const host = hosts.get(nameOf(event.source, "host") ?? "");
      const service = services.get(nameOf(event.source, "quorum") ?? "");
      const follower = switches.get(nameOf(event.source, "switch") ?? "");
      shown = null;
      if (event.source === "harness") takeHarness(event, { hosts, services, switches });
      else if (isOther) return;
      else if (host !== undefined) takeHost(event, host);
      else if (service !== undefined) takeService(event, service);
      else if (follower !== undefined) takeSwitch(event, follower);
    },
    snapshot() {
      shown ??= {
        hosts: [...hosts.values()].map(cellOf),
        services: [...services.values()].map((service) => ({ ...service })),
        switches: [...switches.values()].map((pointer) => ({ ...pointer })),
      };
      return shown;
    },
  };
}

interface Host {
  said: HostState;
  hasVm: boolean;
  isDead: boolean;
  isPaused: boolean;
  /** Its site lost power. The process is only stopped, so no exit is recorded until the heal. */
  isUnpowered: boolean;
}

interface Pointer {
  isDead: boolean;
  host: string | null | undefined;
}

function newHost(): Host {
  return { said: "unheard", hasVm: false, isDead: false, isPaused: false, isUnpowered: false };
}

function newPointer(): Pointer {
  return { isDead: false, host: undefined };
}

function cellOf({ said, hasVm, isDead, isPaused, isUnpowered }: Host): HostCell {
  if (isDead || isUnpowered) return { state: "dead", hasVm: false };
  return { state: isPaused ? "paused" : said, hasVm };
}

/**
 * After an exit, only a new incarnation emits these events. Any other event that arrives then was
 * emitted before the exit.
 */
const SIGNS_OF_LIFE: ReadonlySet<string> = new Set(["started", "page", "state"]);

function takeHost(event: RunEvent, host: Host): void {
  if (host.isDead && !SIGNS_OF_LIFE.has(event.what)) return;
  if (host.isDead || event.what === "started") Object.assign(host, newHost());
  if (host.said === "unheard") host.said = "starting";
  if (event.what === "state") host.said = stateOf(event.derived);
  // A host that handed the VM over becomes the standby without a `vm` event.
  if (event.what === "lockstep" && event.state === "passed") host.hasVm = false;
  if (event.what !== "vm") return;
  const state = event.state;
  if (state === "announced") host.hasVm = true;
  if (state === "booting" || state === "stopped" || state === "trapped") host.hasVm = false;
}

/** States that only the harness can observe. No host reports them. */
const SEEN: ReadonlySet<HostState> = new Set(["unheard", "paused", "dead"]);

function stateOf(derived: unknown): HostState {
  return isState(derived) && !SEEN.has(derived) ? derived : "unknown";
}

export function isState(name: unknown): name is HostState {
  return typeof name === "string" && Object.hasOwn(HOST_STATES, name);
}

function takeService(event: RunEvent, service: Pointer): void {
  const holder = event["holder"];
  if (typeof holder === "string" || holder === null) service.host = holder;
}

function takeSwitch(event: RunEvent, follower: Pointer): void {
  if (event.what === "announce" && event.state === "accepted") {
    follower.host = textIn(event, "host");
  }
  if (event.what === "unfollowed") follower.host = null;
}

function takeHarness(
  event: RunEvent,
  all: {
    readonly hosts: ReadonlyMap<string, Host>;
    readonly services: ReadonlyMap<string, Pointer>;
    readonly switches: ReadonlyMap<string, Pointer>;
  },
): void {
  const process = textIn(event, "process") ?? "";
  const host = all.hosts.get(process);
  const service = all.services.get(process);
  const follower = all.switches.get(process);
  if (event.what === "exit") {
    if (host !== undefined) Object.assign(host, newHost(), { isDead: true });
    // A service's store survives its exit; a switch's choice of host does not.
    if (service !== undefined) service.isDead = true;
    if (follower !== undefined) Object.assign(follower, { isDead: true, host: undefined });
  }
  if (event.what === "started") {
    // The process now accepts connections. Its own first events may have arrived earlier.
    if (host?.isDead === true) Object.assign(host, newHost(), { said: "starting" });
    if (service !== undefined) service.isDead = false;
    if (follower !== undefined) follower.isDead = false;
  }
  if (host !== undefined && (event.what === "frozen" || event.what === "thawed"))
    host.isPaused = event.what === "frozen";
  const target = event.what === "fault" ? all.hosts.get(textIn(event, "target") ?? "") : undefined;
  if (target === undefined) return;
  if (event["fault"] === "pause-host") target.isPaused = event["state"] === "injected";
  if (event["fault"] === "cut-site-power") target.isUnpowered = event["state"] === "injected";
}

function sorted(names: ReadonlySet<string>): readonly string[] {
  return [...names].sort((left, right) => (left < right ? -1 : 1));
}

/** Asks external servers for their roles, and records changes of state, primary and redundancy. */
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import type { RealTime } from "../../bed/local/real-time.ts";
import type { Bed } from "../../rig/bed.ts";
import type { HostView } from "../../rig/rig.ts";
import { messageOf } from "../../support/errors.ts";
import { discard, inTime } from "../../workload/clients/driver-session.ts";
import type { Observer, Role } from "../protocols/contract.ts";
import { Roles } from "./roles.ts";

/** Between two role checks of a node. Clients find a new primary up to this much later. */
export const POLL_MS = 25;

const ROLES: readonly unknown[] = ["primary", "standby", "peer", "waiting"] satisfies Role[];

export function isServing(role: Role | null): boolean {
  return role === "primary" || role === "peer";
}

export type WatchedBed = RealTime & Pick<Bed, "alive" | "isPaused">;

export interface WatchedNode {
  /** Connects past every link fault, so that none hides a role. Called again after an error. */
  readonly open: () => Observer | Promise<Observer>;
  /** It only votes or monitors. */
  readonly isWitness?: boolean;
  readonly everyMs?: number;
  readonly timeoutMs?: number;
}

interface WatchedSystem {
  readonly hosts: () => readonly HostView[];
  /** What redundancy needs besides the roles. */
  readonly isHealthy?: () => boolean;
  readonly onRedundant?: () => void;
  /** A client broke its contract. */
  readonly onMisuse: (message: string) => void;
}

export class RoleWatch {
  readonly roles = new Roles();
  /** The nodes whose roles are checked. */
  readonly nodes = new Map<string, WatchedNode>();
  /** Called at each change and every `POLL_MS`, once recording has begun. */
  onChecked: () => void = () => undefined;
  isClosed = false;
  readonly #bed: WatchedBed;
  readonly #system: WatchedSystem;
  /** When each node's last completed check began, and its error. */
  readonly #checks = new Map<string, { readonly at: number; readonly error: string | null }>();
  readonly #recorded = new Map<string, unknown>([["redundancy", false]]);
  readonly #observers = new Map<string, Observer | Promise<Observer>>();
  #timer: NodeJS.Timeout | undefined;

  constructor(bed: WatchedBed, system: WatchedSystem) {
    this.#bed = bed;
    this.#system = system;
  }

  /** Does nothing for a node that is watched already. */
  add(name: string, node: WatchedNode): void {
    if (this.nodes.has(name)) return;
    this.nodes.set(name, node);
    void this.#watch(name, node);
  }

  startRecording(): void {
    this.#timer = setInterval(() => this.#record(), POLL_MS).unref();
    this.#record();
  }

  /** One node is the primary and every other could take over or vote, or they are peers. */
  isRedundant(): boolean {
    const hasPrimary = this.roles.primary !== null || this.nodes.size === 0;
    const areReady = [...this.nodes.keys()].every((name) => this.isReady(name));
    return hasPrimary && areReady && (this.#system.isHealthy?.() ?? true);
  }

  /** The system is as redundant as it can be without the data nodes that stay down. */
  isCaughtUp(): boolean {
    const isLost = (name: string): boolean => name !== this.roles.primary && !this.#bed.alive(name);
    return [...this.nodes].every(
      ([name, it]) => it.isWitness || this.isReady(name) || isLost(name),
    );
  }

  /** It runs, and reports a role in which its copy should be current. */
  isReady(name: string): boolean {
    const isRunning = this.#bed.alive(name) && !this.#bed.isPaused(name);
    const expected = name === this.roles.primary ? "primary" : "standby";
    return isRunning && [expected, "peer"].includes(this.roles.of(name) ?? "");
  }

  dataNodes(): readonly string[] {
    return [...this.nodes].flatMap(([name, { isWitness }]) => (isWitness ? [] : name));
  }

  /** A connection of the caller's own, past every link fault. */
  open(name: string): Observer | Promise<Observer> {
    return this.nodes.get(name)?.open() ?? Promise.reject(new Error(`there is no node ${name}`));
  }

  /** Every node has been asked since `at`. */
  isCurrent(at: number): boolean {
    return [...this.nodes.keys()].every((name) => (this.#checks.get(name)?.at ?? -1) > at);
  }

  /** Each node's role, or why it is unknown. */
  describe(): string {
    const stateOf = (name: string): string =>
      this.roles.of(name) ?? this.#checks.get(name)?.error ?? "silent";
    return [...this.nodes.keys()].map((name) => `${name}: ${stateOf(name)}`).join("; ");
  }

  close(): void {
    clearInterval(this.#timer);
    this.isClosed = true;
    for (const observer of this.#observers.values()) discard(observer);
  }

  async #watch(name: string, { open, everyMs = POLL_MS, timeoutMs }: WatchedNode): Promise<void> {
    const ask = (): Promise<Role> => this.#ask(name, open);
    const isClosed = (): boolean => this.isClosed;
    for (; !isClosed(); await sleep(everyMs, null, { ref: false })) {
      const check = { at: this.#bed.now(), error: null as string | null };
      const failed = (error: unknown): null => {
        check.error = messageOf(error);
        return null;
      };
      const role = this.#bed.alive(name) ? await inTime(ask, timeoutMs).catch(failed) : null;
      if (isClosed()) return;
      const observer = this.#observers.get(name);
      if (role === null && observer !== undefined && this.#observers.delete(name))
        discard(observer);
      const before = this.roles.of(name);
      this.roles.take(name, role);
      this.#checks.set(name, check);
      // A change is recorded at once. The timer records the rest.
      const isNew = role !== before || this.roles.primary !== this.#recorded.get("primary");
      if (isNew && this.#timer !== undefined) this.#record();
    }
  }

  async #ask(name: string, open: WatchedNode["open"]): Promise<Role> {
    const { onMisuse } = this.#system;
    const opening = this.#observers.get(name) ?? open();
    this.#observers.set(name, opening);
    const observer = await opening;
    if (typeof observer.role !== "function") onMisuse("the client has no method role()");
    const role = await observer.role();
    if (!ROLES.includes(role)) onMisuse(`role() returned ${role}, not one of ${ROLES.join(", ")}`);
    if (typeof observer.primary !== "function") return role;
    const named = await observer.primary();
    if (named === null || (this.nodes.has(named) && !this.nodes.get(named)?.isWitness))
      this.roles.vote(name, named);
    else onMisuse(`primary() returned ${inspect(named)}, not null or the name of a data node`);
    return role;
  }

  #record(): void {
    const bed = this.#bed;
    const isNew = (key: string, value: unknown): boolean => {
      const before = this.#recorded.get(key);
      this.#recorded.set(key, value);
      return value !== before;
    };
    for (const { host, alive, derived: state } of this.#system.hosts()) {
      const source = `host ${host}`;
      const derived = state ?? "waiting";
      if (isNew(source, alive && derived) && alive)
        bed.log.add({ at: bed.now(), source, what: "state", derived });
    }
    const { primary: host, isByVote } = this.roles;
    const role = host === null || isByVote ? null : this.roles.of(host);
    const hasRoleAgain = role !== null && isNew("leads", role === "primary") && role === "primary";
    if (host !== null && isNew("primary", host)) bed.report("promoted", { host });
    else if (host !== null && hasRoleAgain) bed.report("re-elected", { host });
    this.onChecked();
    const isRedundant = this.isRedundant();
    if (!isNew("redundancy", isRedundant)) return;
    bed.report("redundancy", { isRedundant });
    if (isRedundant) this.#system.onRedundant?.();
  }
}

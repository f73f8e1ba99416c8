/**
 * Follows the members of a compose guest through the events, and decides whether each is up. A
 * run's waits, the check `members`, `status` and the console all ask here.
 */
import { type EventOf, isEvent } from "../../record/events.ts";
import type { Micros, RunEvent } from "../../record/types.ts";
import {
  afterExit,
  hasRelapsedTwice,
  NO_RESTARTS,
  type Restarts,
  STARTED_AFTER_US,
  staysUpAt,
} from "../services/restarts.ts";
import { counted } from "../shared/wording.ts";

type Change = EventOf<"guest-member">;

/** A member in one boot. */
export interface Member extends Restarts {
  readonly name: string;
  readonly state: Exclude<Change["state"], "recreated" | "listening">;
  readonly since: Micros;
  readonly exits: number;
  /** Of its last exit. */
  readonly status?: number | undefined;
  /** The member that keeps it `left-down`. */
  readonly dependency?: string | undefined;
  readonly hasCheck?: boolean | undefined;
  /** The requests go through it. */
  readonly isServing?: boolean | undefined;
  readonly isListening?: boolean;
  /** In this boot or an earlier one. A first boot may end before a check's first turn. */
  readonly wasHealthy: boolean;
  /** This boot follows a fault, and therefore runs each check at once. */
  readonly isRebooted: boolean;
  readonly isRecreated?: boolean;
}

type Life = Omit<Member, "wasHealthy" | "isRebooted">;

/** Stands for both hosts at Level 3, where the members keep their state through a takeover. */
const IN_VM = "vm";

export class MemberStates {
  readonly #bySource = new Map<string, Map<string, Member>>();
  readonly #everHealthy = new Set<string>();
  /** By member, the life of a relapse that a fault came too soon to see repeated. */
  readonly #unprovenUs = new Map<string, Micros>();
  #isInVm = false;
  #faultAt: Micros | null = null;
  #isRebooted = false;

  /** Those of the last boot on the host that has this event source. */
  on(source: string): readonly Member[] {
    return [...(this.#bySource.get(this.#keyOf(source))?.values() ?? [])];
  }

  /** Those of the last boot on any host. */
  get latest(): readonly Member[] {
    return this.on([...this.#bySource.keys()].at(-1) ?? "");
  }

  take(event: RunEvent): this {
    if (isEvent(event, "guest")) this.#isInVm = event.isCheckpointed === true;
    if (event.what === "fault" || event.what === "operator") this.#takeFault(event.at);
    if (event.what === "guest-mounted" && !this.#isInVm) {
      this.#bySource.delete(event.source);
      this.#isRebooted = this.#faultAt !== null;
    }
    if (!isEvent(event, "guest-member")) return this;
    const key = this.#keyOf(event.source);
    const members = this.#bySource.get(key) ?? new Map<string, Member>();
    if (event.state === "healthy") this.#everHealthy.add(event.member);
    const wasHealthy = this.#everHealthy.has(event.member);
    const life = changed(members.get(event.member), event, this.#faultAt ?? 0);
    const crashedAfterUs = this.#unprovenUs.get(event.member) ?? 0;
    const carried = event.state === "waiting" && { crashedAfterUs };
    members.set(event.member, { ...life, ...carried, wasHealthy, isRebooted: this.#isRebooted });
    this.#bySource.set(key, members);
    return this;
  }

  #takeFault(at: Micros): void {
    const since = this.#faultAt ?? 0;
    this.#faultAt = at;
    for (const members of this.#bySource.values()) {
      for (const [name, member] of members) {
        const isUnproven = member.relapses > 0 && (!isRunning(member) || at < staysUpAt(member));
        if (isUnproven) this.#unprovenUs.set(name, member.crashedAfterUs);
        else if (member.since > since && at >= staysUpAt(member)) this.#unprovenUs.delete(name);
        members.set(name, { ...member, relapses: 0 });
      }
    }
  }

  #keyOf(source: string): string {
    return this.#isInVm ? IN_VM : source;
  }
}

function changed(before: Member | undefined, change: Change, faultAt: Micros): Life {
  const { member: name, state, at, hasCheck, isServing, status, dependency } = change;
  const counts = { exits: 0, ...NO_RESTARTS };
  const waiting = { name, state: "waiting", since: at, ...counts, hasCheck, isServing } as const;
  // At Level 3, the native set-up drops a layer, and the VM's boot follows.
  if (state === "waiting") return { ...waiting, isRecreated: before?.isRecreated === true };
  const member: Life = before ?? waiting;
  if (state === "recreated") return { ...member, isRecreated: true };
  if (state === "listening") return { ...member, isListening: true };
  const next = { ...member, state, since: at, dependency };
  if (state === "started") return { ...next, startedAt: at, isListening: false };
  if (state !== "restarting" && state !== "exited") return next;
  return { ...next, ...afterExit(member, change, faultAt), status, exits: member.exits + 1 };
}

export function isRunning({ state }: Member): boolean {
  return state === "started" || state === "healthy";
}

/** Nothing starts it again before the next boot. */
export function staysDown({ state }: Member): boolean {
  return state === "exited" || state === "left-down";
}

/**
 * A member is up once it runs, has passed its health check, and has stopped restarting. Docker's
 * rule decides the last, unless the requests go through the member and show it themselves.
 */
export function isUp(member: Member, now: Micros): boolean {
  if (member.state === "completed") return true;
  if (!isRunning(member) || awaitsHealth(member)) return false;
  const isReady = member.state === "healthy" || member.isListening === true;
  if (member.isServing === true && member.exits === 0 && isReady) return true;
  return now - (member.startedAt ?? now) >= STARTED_AFTER_US;
}

/** A run asks for more than `isUp`: that a member's last crash does not repeat. */
export function hasStayedUp(member: Member, now: Micros): boolean {
  if (!isUp(member, now) || hasRelapsedTwice(member)) return false;
  return member.state === "completed" || member.crashedAfterUs === 0 || now >= staysUpAt(member);
}

/** Its restart policy has started it again, or is about to. */
export function isRestarting(member: Member): boolean {
  return member.state === "restarting" || (isRunning(member) && member.exits > 0);
}

export function awaitsHealth({ state, hasCheck, wasHealthy, isRebooted }: Member): boolean {
  return state === "started" && hasCheck === true && (wasHealthy || isRebooted);
}

/** Why a member is not up. */
export function describeMember(member: Member): string {
  const { name, state, status, exits, dependency } = member;
  const exit = `${name} exited with status ${status}`;
  if (state === "exited") return `${exit}. No restart policy started it again`;
  if (state === "left-down" && dependency !== undefined)
    return `${name} was not started, since it depends on ${dependency}`;
  if (state === "left-down") return `${name} was not started, since it has no restart policy`;
  if (state === "waiting") return `${name} was still waiting for the services that it depends on`;
  if (state === "unhealthy") return `${name} failed its health check`;
  if (exits > 1)
    return `${name} kept restarting: ${counted(exits, "exit")}, the last with status ${status}`;
  if (awaitsHealth(member)) return `${name} ran, but did not become healthy`;
  return exits === 1 ? `${exit}, and was restarting` : `${name} had only just started`;
}

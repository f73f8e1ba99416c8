/**
 * The check `members`: each member of a compose guest that was up before the first fault is up
 * again whenever the run has waited for it (chaos/run/steps/guest-up.ts).
 */
import { eventsNamed, isEvent, type StoredEvent } from "../../record/events.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { escapeControls } from "../../support/input/escape.ts";
import type { AcknowledgedWrite } from "../durability/read-back.ts";
import { hasRelapsedTwice } from "../services/restarts.ts";
import { faultsOf, isAnnouncement } from "../shared/events.ts";
import type { GuestTrouble } from "./guest-exits.ts";
import { guestStarts } from "./guest-starts.ts";
import {
  describeMember,
  hasStayedUp,
  isRestarting,
  isRunning,
  isUp,
  type Member,
  MemberStates,
  staysDown,
} from "./member-states.ts";

const seconds = (span: Micros): string => `${(span / 1e6).toFixed(1)} s`;

/** A member that fails the check. */
interface Missed extends Member {
  readonly where: string;
  readonly lines: readonly string[];
  readonly more: string;
}

function quoted(member: Member, lines: readonly string[]): string {
  const quote = lines.length === 0 ? "" : `. It last logged: ${lines.join(" | ")}`;
  return escapeControls(`${describeMember(member)}${quote}`);
}

/** Follows a run, for its waits and for its verdict. */
export class MemberWatch {
  readonly states = new MemberStates();
  /** Of the host that last began to boot the guest, or to serve. */
  source = "";
  hasFault = false;
  /** What was wrong with each member at the first fault. */
  readonly failingBefore = new Map<string, string>();
  readonly missed = new Map<string, Missed>();
  /** The last member to come up, for each wait after a fault. */
  readonly lastUp: Member[] = [];
  /** The present boot began after the last fault, which therefore cannot have damaged it. */
  #isFreshBoot = false;
  #logs: NonNullable<StoredEvent<"members-awaited">["logs"]> = [];

  /** The members that nothing is known to be wrong with. */
  get expected(): readonly Member[] {
    const isKnown = (name: string): boolean =>
      this.failingBefore.has(name) || this.missed.has(name);
    return this.states.on(this.source).filter(({ name }) => !isKnown(name));
  }

  take(event: RunEvent): this {
    this.states.take(event);
    const isActive = event.what === "dr-role" && event["role"] === "active";
    if (isActive || isAnnouncement(event) || event.what === "guest-mounted")
      this.source = event.source;
    if (event.what === "operator" || (event.what === "fault" && event.state === "injected")) {
      this.endBaseline();
      this.miss(staysDown);
      this.#isFreshBoot = false;
    }
    if (event.what === "guest-mounted") this.#isFreshBoot = this.hasFault;
    // The pair boots such a guest again, but Docker would leave the member down.
    if (isEvent(event, "guest-exited") && this.#isFreshBoot && event.source === this.source)
      this.miss(({ state }) => state === "exited", `. That ended the guest: ${event.why}`);
    if (event.what === "guest-member") this.miss(hasRelapsedTwice);
    if (!isEvent(event, "members-awaited")) return this;
    this.#logs = event.logs;
    for (const [name, member] of this.missed)
      if (member.lines.length === 0)
        this.missed.set(name, { ...member, lines: this.#linesOf(name) });
    const isLate = (member: Member): boolean => !hasStayedUp(member, event.at);
    if (!this.hasFault && event.outcome === "overdue")
      this.miss((member) => isRestarting(member) && member.exits > 1 && isLate(member));
    if (!this.hasFault || event.outcome === "not-served") return this;
    const up = this.expected.filter((member) => isUp(member, event.at));
    if (event.outcome === "overdue") this.miss(isLate);
    this.lastUp.push(...up.sort((left, right) => right.since - left.since).slice(0, 1));
    return this;
  }

  endBaseline(): void {
    if (this.hasFault) return;
    this.hasFault = true;
    for (const member of this.expected.filter(isFailing))
      this.failingBefore.set(member.name, quoted(member, this.#linesOf(member.name)));
  }

  miss(isMissing: (member: Member) => boolean, more = ""): void {
    const where = this.hasFault ? `On ${this.source}` : "Before any fault";
    for (const member of this.expected.filter(isMissing))
      this.missed.set(member.name, { ...member, where, lines: this.#linesOf(member.name), more });
  }

  #linesOf(member: string): readonly string[] {
    return this.#logs.find((log) => log.member === member)?.lines ?? [];
  }
}

/** The rule for restarts judges a member that has crashed, whenever that began. */
function isFailing(member: Member): boolean {
  return member.state !== "completed" && !isRunning(member) && !isRestarting(member);
}

export function checkMembers(
  events: readonly RunEvent[],
  writes: readonly Pick<AcknowledgedWrite, "ackedAt">[] = [],
): GuestTrouble & { readonly notes: readonly string[] } {
  const servedAt = guestStarts(events)[0]?.at;
  if (servedAt === undefined) return { checks: [], warnings: [], notes: [] };
  const watch = events.reduce((folded, event) => folded.take(event), new MemberWatch());
  watch.endBaseline();
  // These need no deadline.
  watch.miss((member) => staysDown(member) || (member.state === "restarting" && member.exits > 1));
  const changes = eventsNamed(events, "guest-member").filter(
    ({ member = "" }) => !watch.failingBefore.has(member) && !watch.missed.has(member),
  );
  const warnings = [
    ...[...watch.failingBefore.values()].map(
      (why) => `Before any fault, ${why}. The run says nothing about how this member fails over.`,
    ),
    ...describeChanges(changes, servedAt),
  ];
  return { checks: resultOf(watch, events), warnings, notes: describeLast(watch, events, writes) };
}

const NEVER_CHECKED =
  "That check had not run before the fault, so it may never pass. Give it an interval of a minute or less";

/** Only its health check speaks against it, and the first boot did not wait for that. */
function wasNeverChecked({ state, exits, hasCheck, wasHealthy }: Member): boolean {
  const isUnhealthy = state === "started" || state === "unhealthy";
  return isUnhealthy && exits === 0 && hasCheck === true && !wasHealthy;
}

function resultOf(watch: MemberWatch, events: readonly RunEvent[]): readonly CheckResult[] {
  const name = "members";
  const missed = [...watch.missed.values()];
  if (missed.length > 0) {
    const hasEnded = missed.some((member) => member.exits > 0 || staysDown(member));
    const why = missed
      .map((it) => `${it.where}, ${quoted(it, it.lines)}${escapeControls(it.more)}`)
      .join(". ");
    if (missed.every(wasNeverChecked))
      return [{ name, verdict: "unknown", why: `${why}. ${NEVER_CHECKED}` }];
    return [{ name, verdict: "fail", why, concern: hasEnded ? "exits" : "time" }];
  }
  const { expected, failingBefore, states } = watch;
  // The check `recovery` reports a guest that did not serve again, and a single member.
  if (expected.length + failingBefore.size < 2) return [];
  const last = events.findLast(({ what }) => what === "members-awaited" || what === "fault");
  const isReleased = states.latest.every(({ hasCheck }) => hasCheck === undefined);
  const wasAwaited = isEvent(last, "members-awaited") && last.outcome !== "not-served";
  if (!isReleased && !wasAwaited) return [];
  const open = expected.filter(
    (member) =>
      !isUp(member, events.at(-1)?.at ?? 0) &&
      (!isRunning(member) || (member.exits > 1 && member.isListening !== true)),
  );
  if (isReleased && open.length > 0) {
    const why = `the run did not wait for its members: ${open.map(describeMember).join(", and ")}. Run it again`;
    return [{ name, verdict: "unknown", why }];
  }
  const others = failingBefore.size === 0 ? "" : " that were up before the faults";
  return [{ name, verdict: "pass", why: `all ${expected.length} members${others} are up` }];
}

/** Names the member that came up longest after the first write of its failover. */
function describeLast(
  { lastUp }: MemberWatch,
  events: readonly RunEvent[],
  writes: readonly Pick<AcknowledgedWrite, "ackedAt">[],
): readonly string[] {
  const faults = faultsOf(events);
  const starts = guestStarts(events);
  const late = lastUp.flatMap(({ name, since, startedAt = since }) => {
    const faultAt = faults.findLast(({ at }) => at < startedAt)?.at;
    if (faultAt === undefined) return [];
    const nextAt = faults.find(({ at }) => at > faultAt)?.at ?? Number.POSITIVE_INFINITY;
    const servedAt = starts.findLast(({ at }) => at > faultAt && at < nextAt)?.at ?? faultAt;
    const acked = writes.map(({ ackedAt }) => ackedAt).filter((at) => at > servedAt);
    const lateUs = since - acked.reduce((first, at) => Math.min(first, at), since);
    return lateUs > 0 ? { name, lateUs, afterUs: since - faultAt } : [];
  });
  return late
    .sort((left, right) => right.lateUs - left.lateUs)
    .slice(0, 1)
    .map(
      ({ name, lateUs, afterUs }) =>
        `The last member, ${name}, was back ${seconds(afterUs)} after the fault, which is ${seconds(lateUs)} after the first write.`,
    );
}

function describeChanges(
  changes: readonly StoredEvent<"guest-member">[],
  servedAt: Micros,
): readonly string[] {
  const completed = new Set<string>();
  const warnings = changes.flatMap(({ at, source, member = "", state, status }) => {
    // The set-up waits for every known job, so a later success may be a server that has given up.
    const isNewJob = state === "completed" && !completed.has(member);
    if (isNewJob) completed.add(member);
    if (at <= servedAt) return [];
    if (isNewJob)
      return `${member} exited with status 0, and was taken for a job. If it must keep running, give it the label faultline.job: false.`;
    if (state === "restarting")
      return `On ${source}, ${member} exited with status ${status}, and its restart policy started it again.`;
    return state === "unhealthy" ? `On ${source}, ${member} failed its health check.` : [];
  });
  return [...new Set(warnings)];
}

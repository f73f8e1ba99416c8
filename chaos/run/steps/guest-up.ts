/**
 * Makes each fault meet a native guest that has been up for a while, and waits for all of it
 * afterwards. A real machine has long since written back what its programs wrote while they
 * started, so only the writes under load may be at risk.
 */
import { guestStarts } from "../../../harness/check/native/guest-starts.ts";
import {
  awaitsHealth,
  hasStayedUp,
  isRunning,
  type Member,
  staysDown,
} from "../../../harness/check/native/member-states.ts";
import { MemberWatch } from "../../../harness/check/native/members.ts";
import { mayStayUp, STAYS_UP_WITHIN_US } from "../../../harness/check/services/restarts.ts";
import { watchStability } from "../../../harness/check/services/stability.ts";
import { eventFold } from "../../../harness/record/event-fold.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { Rig, Workload } from "../../../harness/rig/rig.ts";
import type { Plan } from "../../plan/plan.ts";
import { isServed } from "./converge.ts";
import type { Injections } from "./injections.ts";
import { lastLinesOf } from "./member-logs.ts";
import { patienceUs } from "./spans.ts";

export interface GuestRun {
  readonly rig: Rig;
  readonly plan: Pick<Plan, "deadlineMs" | "isDeadlineGiven" | "topology">;
  readonly injections: Pick<Injections, "waitFor">;
  readonly onProgress: (line: string, isLongWait?: boolean) => void;
}

const watchOf = eventFold(
  () => new MemberWatch(),
  (watch, event) => watch.take(event),
);

/**
 * Waits until each member of a compose guest is up, or can no longer be so by the deadline. Then
 * looks for the files that a reboot has lost. A guest that does not serve has had its wait.
 */
export async function awaitMembers(run: GuestRun): Promise<void> {
  const { rig } = run;
  if (watchOf(rig).states.latest.length === 0) return;
  if (isServed(rig)) await untilDecided(run);
  const { source, states, missed } = watchOf(rig);
  const isAlone = states.on(source).length === 1;
  const missing = missingOf(rig);
  const unquoted = [...missed.values()].filter(({ lines }) => lines.length === 0);
  const logs = [...missing, ...unquoted]
    .filter(({ startedAt }) => startedAt !== undefined)
    .map(({ name }) => ({ member: name, lines: lastLinesOf(rig, source, isAlone ? null : name) }));
  const outcome = missing.length === 0 ? "up" : "overdue";
  rig.report("members-awaited", { outcome: isServed(rig) ? outcome : "not-served", logs });
  if (isServed(rig)) await rig.guestCache?.reportDamagedFiles();
}

/** Waits in the same way for the services that Docker runs around the guest. */
export async function awaitApplication({ rig, plan, onProgress }: GuestRun): Promise<void> {
  if (eventsNamed(rig.events(), "application").length === 0) return;
  const crashed = (): readonly (string | undefined)[] =>
    eventsNamed(rig.events(), "exit").flatMap(({ process, isCrash }) => (isCrash ? process : []));
  await watchStability(rig, {
    deadlineMs: plan.deadlineMs,
    isService: (process) => crashed().includes(process),
    onWait: (names) =>
      onProgress(`waiting until these services stay up: ${names.join(", ")}`, true),
  });
}

function missingOf(rig: Rig): readonly Member[] {
  return watchOf(rig).expected.filter((member) => !hasStayedUp(member, rig.now()));
}

async function untilDecided({ rig, plan, injections, onProgress }: GuestRun): Promise<void> {
  const deadline = lastChangeAt(rig) + patienceUs(plan);
  const pending = (): readonly string[] =>
    missingOf(rig).flatMap((member) => (mayComeUp(member, rig, deadline) ? member.name : []));
  const isOver = (): boolean => (isServed(rig) ? pending().length === 0 : rig.now() >= deadline);
  if (!isOver()) onProgress(`waiting until these members are up: ${pending().join(", ")}`, true);
  await injections.waitFor(isOver, Math.max(deadline, rig.now()) + STAYS_UP_WITHIN_US);
}

/** The deadline applies to a member's last start. It may need longer to show that it keeps running. */
function mayComeUp(member: Member, rig: Rig, deadline: Micros): boolean {
  if (staysDown(member)) return false;
  // A first boot has already allowed for all the retries of a health check.
  if (member.state === "unhealthy" && !watchOf(rig).hasFault) return false;
  if (rig.now() < deadline) return true;
  const isStarted = isRunning(member) && !awaitsHealth(member);
  return mayStayUp({ ...member, isRunning: isStarted }, rig.now(), deadline);
}

/** The last fault, heal or command, or else the guest's first start. */
function lastChangeAt(rig: Rig): Micros {
  const events = rig.events();
  const change = events.findLast(({ what }) => what === "fault" || what === "operator");
  return (change ?? guestStarts(events)[0])?.at ?? 0;
}

function hasBootedSinceWriteBack(rig: Rig): boolean {
  const events = rig.events();
  const writtenAt = eventsNamed(events, "written-back").at(-1)?.at ?? 0;
  return eventsNamed(events, "guest-mounted").some(({ at }) => at > writtenAt);
}

/** Writes back all that the guest has not synced. */
export async function writeBack({ rig, plan }: GuestRun): Promise<void> {
  if (rig.guestCache === undefined || !isServed(rig)) return;
  const pause = watchOf(rig).hasFault ? { fromAtUs: rig.now() } : {};
  const isDone = await rig.guestCache.writeBack(patienceUs(plan) / 1_000);
  rig.report("written-back", { isDone, ...pause });
}

/**
 * Prepares a further fault. After a reboot it also waits for a reply, since a server may still be
 * starting behind its open port. It then writes back, and gives the load time to write again.
 */
export async function settleGuest(
  run: GuestRun,
  workload: Workload,
  loadMs: number,
): Promise<void> {
  const { rig, plan, injections } = run;
  await awaitMembers(run);
  if (rig.guestCache === undefined || !hasBootedSinceWriteBack(rig)) return;
  const untilReply = async (): Promise<void> => {
    const from = rig.now();
    const hasReplied = (): boolean => {
      const status = workload.probeStatus?.() ?? null;
      return status === null || (status.servedSince !== null && status.settledTo >= from);
    };
    await injections.waitFor(hasReplied, from + patienceUs(plan));
  };
  await untilReply();
  await writeBack(run);
  if (loadMs === 0) return;
  const loadedAt = rig.now() + 1_000 * loadMs;
  await untilReply();
  await injections.waitFor(() => false, loadedAt);
}

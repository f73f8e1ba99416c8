/** Explains a missed recovery by what a native guest was doing when the wait ended. */
import { isUp, MemberStates } from "../../../harness/check/native/member-states.ts";
import { counted } from "../../../harness/check/shared/wording.ts";
import { type GuestState, guestStateAt } from "../../../harness/check/timeline/guest-time.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { Micros } from "../../../harness/record/types.ts";
import { escapeControls } from "../../../harness/support/input/escape.ts";
import type { Evidence } from "./evidence.ts";

export function lateGuestNote(evidence: Evidence): string | undefined {
  const { plan, setup, events, injected, watchedTo } = evidence;
  if (watchedTo === null) return undefined;
  const state = guestStateAt(events, watchedTo);
  if (state === undefined) return undefined;
  const { host, phase, since } = state;
  const looping = loopingIn(events, host, watchedTo);
  // More time would not help, and the check `members` quotes their logs.
  if (looping.length > 0)
    return escapeControls(`${looping.join(", ")} kept exiting on host ${host}`);
  const name = eventsNamed(events, "guest")[0]?.name;
  const span = `${((watchedTo - since) / 1e6).toFixed(1)} s`;
  const serving =
    since < (injected[0]?.at ?? 0)
      ? `kept running on host ${host}`
      : `was back on host ${host} for the last ${span}`;
  const doing = phase === "starting" ? `was still starting on host ${host} after ${span}` : serving;
  const finding = escapeControls(`${name} ${doing}${quoteOf(state, events)}`);
  const advice = `To wait longer than ${(plan.deadlineMs + setup.startMs) / 1_000} s, raise --deadline`;
  return `${finding}. ${advice}`;
}

function loopingIn(events: Evidence["events"], host: string, to: Micros): readonly string[] {
  const earlier = events.filter(({ at }) => at <= to);
  const states = earlier.reduce((folded, event) => folded.take(event), new MemberStates());
  const members = states.on(`host ${host}`);
  return members.flatMap((member) => (member.exits > 1 && !isUp(member, to) ? member.name : []));
}

function quoteOf({ host, phase }: GuestState, events: Evidence["events"]): string {
  const log = eventsNamed(events, "guest-log").findLast((event) => event.host === host);
  if (phase === "serving" && log?.error !== undefined)
    return `, and logged ${counted(log.count ?? 1, "time")}: ${log.error}`;
  return log?.last ? `, and last logged: ${log.last}` : "";
}

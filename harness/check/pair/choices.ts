/**
 * Checks that only an operator decides which copy survives a split brain, and that the hosts obey.
 * The same holds for a mismatch, where two VMs in lockstep have diverged and both hosts halt. The
 * other checks excuse writes lost on the discarded side, so they would miss a wrong choice.
 *
 * A `page` event means that a host persisted its metadata. In it, `n` is the generation number, and
 * `right: "sole"` means standalone. A `state` event gives the host's state in `derived`.
 */
import { eventsNamed, type StoredEvent } from "../../record/events.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { nameOf } from "../shared/events.ts";
import { milliseconds } from "../shared/wording.ts";
import { areSplit, type SolePeriod, solePeriods } from "./sole-periods.ts";

/** Event of the harness: an operator is about to ask something of a host (`op`, `on`, `keep`). */
export const ASKED = "asked";

/** Returns nothing if neither an operator nor a host made a choice. */
export function checkChoices(recorded: readonly RunEvent[]): readonly CheckResult[] {
  const name = "choices";
  // Lines of different sources need not be in the order of their times.
  const events = recorded.toSorted((left, right) => left.at - right.at);
  const commands = eventsNamed(events, ASKED).filter(
    ({ source, op }) => source === "harness" && op === "resolve",
  );
  const unrequested = unrequestedStandalone(events, commands);
  if (unrequested !== null) return [{ name, verdict: "fail", why: unrequested }];
  const periods = solePeriods(events);
  for (const own of periods) {
    if (!own.isGivenUp || isStaleSnapshot(own, events)) continue;
    const other = periods.find((one) => areSplit(own, one));
    if (other === undefined) continue;
    const since = Math.max(own.from, other.from);
    const isChosen = commands.some(
      ({ at, keep }) => keep === other.host && at >= since && at <= own.until,
    );
    if (isChosen || (commands.length === 0 && !hasReportedSplit(own, since, events))) continue;
    const why = `host ${own.host} discarded its copy at ${milliseconds(own.until)} ms, but no operator had chosen host ${other.host}`;
    return [{ name, verdict: "fail", why }];
  }
  if (commands.length === 0) return [];
  return [{ name, verdict: "pass", why: `${commands.length} resolve commands, none contradicted` }];
}

/**
 * The host's disk is a stale snapshot of a generation it had left. That is not a side of a split
 * brain, and is discarded without a command.
 */
function isStaleSnapshot({ host, n, from }: SolePeriod, events: readonly RunEvent[]): boolean {
  return eventsNamed(events, "page").some(
    (page) => page.at < from && page.source === `host ${host}` && Number(page.n) > n,
  );
}

/** The host knew of the other side, so only an operator could choose. */
function hasReportedSplit(
  { host, until }: SolePeriod,
  since: Micros,
  events: readonly RunEvent[],
): boolean {
  return eventsNamed(events, "state").some(
    ({ source, derived, at }) =>
      source === `host ${host}` && derived === "split-brain" && at >= since && at <= until,
  );
}

/** States in which the two hosts replicate again, so that an earlier mismatch is over. */
const REPLICATING: readonly unknown[] = ["duplex", "joining", "pre-elected"];

/** Finds a halted host that went standalone without being chosen after the mismatch. */
function unrequestedStandalone(
  events: readonly RunEvent[],
  commands: readonly StoredEvent<"asked">[],
): string | null {
  const stopped = new Set<string>();
  /** The halted hosts that have persisted the mismatch. */
  const persisted = new Set<string>();
  let since: Micros | null = null;
  for (const { source, what, derived, right, at, process } of events) {
    // A host that exits before persisting the mismatch restarts unaware of it.
    if (what === "exit" && typeof process === "string" && !persisted.has(process))
      stopped.delete(process);
    const host = nameOf(source, "host");
    if (host === null) continue;
    if (what === "page" && stopped.has(host)) persisted.add(host);
    if (what === "state" && derived === "stopped") {
      since ??= at;
      stopped.add(host);
    } else if (what === "state" && REPLICATING.includes(derived)) {
      since = null;
      stopped.clear();
      persisted.clear();
    }
    if (what !== "page" || right !== "sole" || since === null || !stopped.has(host)) continue;
    const from = since;
    if (commands.some((command) => command.keep === host && command.at >= from && command.at <= at))
      continue;
    return `host ${host} left a mismatch stop and became standalone at ${milliseconds(at)} ms, but no operator had chosen its machine`;
  }
  return null;
}

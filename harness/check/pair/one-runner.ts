/**
 * The check `one-runner`: two hosts never serve the VM at once. No host may reply to input that it
 * accepted after the other host won the right to run standalone. Late output is legal; late input
 * is not.
 *
 * A host wins that right by a quorum service's grant (event `granted`), or by persisting it in its
 * metadata (event `page`). The switches, which forward clients to the active host, report each
 * host's `outputs`. A switch reports `byte-conflict` if it gets different bytes for one stream
 * position.
 *
 * A generation is a numbered period in which the hosts' rights do not change. A boot is one
 * lifetime of the VM's memory. An intake is the acceptance of client input.
 */

import { RECOVERY_HOST } from "../../record/dr.ts";
import { eventsNamed } from "../../record/events.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { describeUnreachedGuest } from "../native/unreached-guest.ts";
import { isAnnouncement, nameOf, numberField, textField } from "../shared/events.ts";
import { milliseconds } from "../shared/wording.ts";
import { notJudged } from "../verdict.ts";
import { grantedRights, type Right } from "./granted-rights.ts";
import { areSplit, type SolePeriod, solePeriods } from "./sole-periods.ts";

export interface OneRunnerOptions {
  /** Allow each host to accept input in its own standalone generation. Default false. */
  readonly isSplitExpected?: boolean;
}

/** One host's output in one generation and boot. */
interface Output {
  readonly boot: string;
  readonly gen: string;
  readonly n: number;
  readonly host: string;
  /** For each report: when input was last accepted, and when the switch reported it. */
  readonly intakes: readonly { readonly at: Micros; readonly saidAt: Micros }[];
  /** The latest of those inputs. */
  readonly lastIntakeAt: Micros;
}

/** A host has announced a boot. */
type Takeover = { readonly host: string | null; readonly boot: unknown; readonly at: Micros };

/** @throws HarnessError BAD_RECORD for an event without the fields it must have */
export function checkOneRunner(
  events: readonly RunEvent[],
  options: OneRunnerOptions = {},
): { readonly check: CheckResult } {
  // The recovery host has generations of its own. `consistent-prefix` checks it against the pair.
  const outputs = outputsOf(events).filter(({ host }) => host !== RECOVERY_HOST);
  return { check: judge(events, outputs, options.isSplitExpected === true) };
}

function judge(
  events: readonly RunEvent[],
  outputs: readonly Output[],
  isSplitExpected: boolean,
): CheckResult {
  const name = "one-runner";
  const periods = solePeriods(events);
  const rights = rightsOf(events, periods);
  const conflict = events.find(
    (event) => nameOf(event.source, "switch") !== null && event.what === "byte-conflict",
  );
  if (conflict !== undefined) {
    const why = `two generations sent different bytes at the same stream offset: ${conflict.source} at ${milliseconds(conflict.at)} ms`;
    return { name, verdict: "fail", why };
  }
  for (const output of outputs) {
    for (const right of rights) {
      // Input accepted until then belongs to one side of an expected split.
      const exemptUntil = isSplitExpected ? splitUntil(right, output, periods) : -Infinity;
      const intakeAt = forbiddenIntake(right, output, events, exemptUntil);
      if (intakeAt === undefined) continue;
      const why =
        `host ${output.host} replied in generation ${output.n} to input accepted at ${milliseconds(intakeAt)} ms, ` +
        `after generation ${right.n} was ${right.how} for host ${right.host} at ${milliseconds(right.at)} ms`;
      return { name, verdict: "fail", why };
    }
  }
  // The check `mirror` makes such a run unknown.
  if (describeUnreachedGuest(events) !== null) return notJudged(name, "the guest had no client");
  if (outputs.length === 0) return { name, verdict: "unknown", why: "no switch saw an output" };
  const taken = events
    .filter(isAnnouncement)
    .map(({ source, boot, at }): Takeover => ({ host: nameOf(source, "host"), boot, at }));
  const late = isSplitExpected ? null : (olderBoot(outputs, taken) ?? passedOn(outputs, taken));
  if (late !== null) return { name, verdict: "fail", why: late };
  const looked = `outputs of ${outputs.length} (generation, host) pairs against ${rights.length} standalone grants`;
  return { name, verdict: "pass", why: `${looked}: no host served after its peer took over` };
}

/**
 * A grant forbids only older generations, because a cancelled grant can share its number with a
 * joint generation in which the peer serves. A persisted right shares its number with none.
 */
function forbiddenIntake(
  right: Right,
  output: Output,
  events: readonly RunEvent[],
  exemptUntil: Micros,
): Micros | undefined {
  if (right.host === output.host) return undefined;
  const { at, until } = right.gen === output.gen ? ownBoot(right, events) : right;
  const isLater = right.how === "granted" ? right.n > output.n : right.n >= output.n;
  if (!isLater && right.gen !== output.gen) return undefined;
  const from = Math.max(at, exemptUntil);
  if (output.lastIntakeAt <= from) return undefined;
  const isHeld = wasInLockstep(output.host, at, events);
  return output.intakes.find(
    (intake) => intake.at > from && intake.at < until && !(isHeld && intake.saidAt > until),
  )?.at;
}

/**
 * In lockstep, output waits until the standby has its input, so both hosts know any output that is
 * released after they reconnect.
 */
function wasInLockstep(host: string, at: Micros, events: readonly RunEvent[]): boolean {
  const last = eventsNamed(events, "lockstep").findLast(
    (event) => event.source === `host ${host}` && event.at <= at,
  );
  return last?.state === "on" || last?.state === "took";
}

/** A diskless host may serve from the standalone host's copy until that host boots the VM. */
function ownBoot({ host, at }: Right, events: readonly RunEvent[]): Pick<Right, "at" | "until"> {
  const boot = events.find(
    (event) => event.at >= at && event.source === `host ${host}` && isAnnouncement(event),
  );
  return { at: boot?.at ?? Number.POSITIVE_INFINITY, until: Number.POSITIVE_INFINITY };
}

/** Until when a host may serve in a split brain: until its side is discarded. */
function splitUntil(right: Right, output: Output, periods: readonly SolePeriod[]): Micros {
  const own = periods.filter(({ host, gen }) => host === output.host && gen === output.gen);
  const other = periods.filter(({ host, gen }) => host === right.host && gen === right.gen);
  const sides = own.filter((one) => other.some((two) => areSplit(one, two)));
  return sides.reduce(
    (last, { isGivenUp, until }) => Math.max(last, isGivenUp ? until : Number.POSITIVE_INFINITY),
    Number.NEGATIVE_INFINITY,
  );
}

/** A boot must end every older boot on the other host, even if neither host is standalone. */
function olderBoot(outputs: readonly Output[], taken: readonly Takeover[]): string | null {
  const begun = new Map<string, Takeover>();
  for (const one of taken)
    if (typeof one.boot === "string" && !begun.has(one.boot)) begun.set(one.boot, one);
  for (const { boot, host, intakes, lastIntakeAt } of outputs) {
    const own = begun.get(boot);
    if (own === undefined) continue;
    for (const newer of begun.values()) {
      if (newer.host === host || newer.at <= own.at || lastIntakeAt <= newer.at) continue;
      const late = intakes.find(({ at }) => at > newer.at)?.at ?? lastIntakeAt;
      return `host ${host} replied to input accepted at ${milliseconds(late)} ms, after host ${newer.host} had rebooted the VM at ${milliseconds(newer.at)} ms`;
    }
  }
  return null;
}

/**
 * After a migration, only the new host may accept input for that boot. Later output may be replayed
 * from the log of the next host, which can accept input just before it reports its takeover.
 */
function passedOn(outputs: readonly Output[], taken: readonly Takeover[]): string | null {
  for (const { boot, host, at: from } of taken) {
    const next = taken
      .filter((intake) => intake.boot === boot && intake.at > from)
      .map(({ at }) => at);
    const until = Math.min(...next);
    const intakesOf = (isIts: boolean): Output["intakes"] =>
      outputs
        .filter((output) => output.boot === boot && (output.host === host) === isIts)
        .flatMap(({ intakes }) => intakes)
        .filter(({ at }) => at > from && at < until);
    const late = intakesOf(false).find(({ saidAt }) => saidAt < until);
    // A host that got the handover late resumes the VM but accepts no input.
    if (late === undefined || intakesOf(true).length === 0) continue;
    return `another host replied to input accepted at ${milliseconds(late.at)} ms, after host ${host} had taken over the VM at ${milliseconds(from)} ms`;
  }
  return null;
}

/** The counts of a switch are cumulative, and its latest intake only grows. */
function outputsOf(events: readonly RunEvent[]): readonly Output[] {
  const found = new Map<string, Output & { readonly intakes: Output["intakes"][number][] }>();
  for (const event of events) {
    if (nameOf(event.source, "switch") === null || event.what !== "outputs") continue;
    const gen = textField(event, "gen");
    const n = numberField(event, "n");
    const host = textField(event, "host");
    const boot = textField(event, "boot");
    const key = [event.source, boot, gen, host].join("\n");
    const at = numberField(event, "maxIntakeAtUs");
    const output = found.get(key) ?? { boot, gen, n, host, intakes: [], lastIntakeAt: at };
    output.intakes.push({ at, saidAt: event.at });
    found.set(key, { ...output, lastIntakeAt: Math.max(output.lastIntakeAt, at) });
  }
  return [...found.values()];
}

function rightsOf(events: readonly RunEvent[], periods: readonly SolePeriod[]): readonly Right[] {
  const persisted = periods.map(({ host, gen, n, from }): Right => {
    return { gen, n, host, at: from, until: Number.POSITIVE_INFINITY, how: "persisted" };
  });
  return [...persisted, ...grantedRights(events)].sort((left, right) => left.at - right.at);
}

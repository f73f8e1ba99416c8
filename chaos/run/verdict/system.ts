/** The part of a verdict that depends on the system under test. */

import { describeTally, tallyFaults } from "../../../harness/check/fault-tally.ts";
import { describeEndedLogins } from "../../../harness/check/requests/logins.ts";
import type { Operation } from "../../../harness/check/shared/operations.ts";
import { guardChecker, runGuarded } from "../../../harness/check/verdict.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { disruptionOf } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { withApplication } from "./application.ts";
import type { Evidence } from "./evidence.ts";
import type { OwnCheckers } from "./setup.ts";

/**
 * Runs the `check` of the guest application and of the system. With several VMs, they run once on
 * the whole record instead of once for each VM.
 */
export function checkSystem(
  evidence: Evidence,
  checkers: OwnCheckers,
  operations: readonly Operation[],
  surviving: readonly Operation[] = operations,
): Pick<VerdictDocument, "checks" | "system" | "unavailableByDesign"> {
  const { plan, setup, lines, events, vm, isUnfinished } = evidence;
  if (vm !== undefined) return { checks: [] };
  const { topology: spec, bed } = plan;
  const name = setup.system;
  const record = {
    spec,
    lines,
    operations,
    surviving,
    events,
    isSimulated: isSimulated(bed),
    hasApplication: setup.hasApplication,
    disruptionOf,
  };
  const ofGuest = isUnfinished ? [] : runGuarded(setup.guest, () => checkers.guest(record));
  const { check, figures } = guardChecker(name, () => ({
    check: { name, verdict: "pass", why: "" } as const,
    findings: checkers.system(record),
  }));
  const ignored = eventsNamed(events, "requests-ignored")
    .slice(-1)
    .flatMap(({ why }) => why ?? []);
  const onlyIgnored = ignored.length > 0 && { system: { name, warnings: ignored } };
  if (figures === null) return { checks: [...ofGuest, check], ...onlyIgnored };
  if (figures.findings === undefined) return { checks: ofGuest, ...onlyIgnored };
  const { checks, unavailableByDesign = [], ...facts } = figures.findings;
  const own = checks.filter((check) => !isUnfinished || checkers.safetyChecks.includes(check.name));
  const outages = unavailableByDesign.length === 0 ? {} : { unavailableByDesign };
  const { ran, missed } = describeTally(tallyFaults(events));
  const tally = `Of the random faults, ${ran}.${missed && ` Never ran: ${missed}.`}`;
  const hasTally = setup.isRandomOnServer && plan.steps.length > 0;
  const added = [...(hasTally ? [tally] : []), ...omittedLimitNotes(plan)];
  const notes = added.length > 0 ? { notes: [...added, ...(facts.notes ?? [])] } : {};
  const ofFile = [...ignored, ...describeEndedLogins(operations, events)];
  const warnings = ofFile.length > 0 ? { warnings: [...ofFile, ...(facts.warnings ?? [])] } : {};
  return {
    checks: [...ofGuest, ...own],
    system: withApplication({ name, ...facts, ...notes, ...warnings }, evidence),
    ...outages,
  };
}

function omittedLimitNotes({ omittedLimitMs, gates }: Plan): readonly string[] {
  if (omittedLimitMs === undefined || gates?.maxDowntimeMs !== undefined) return [];
  return [
    `The scenario's downtime limit of ${omittedLimitMs} ms was not checked: it does not allow for this program's recovery and failure timeout. Set your own with --max-downtime.`,
  ];
}

/** The part of a verdict that depends on the system under test. */

import type { Operation } from "../../../harness/check/operations.ts";
import { guardChecker } from "../../../harness/check/verdict.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import type { CheckResult, VerdictDocument } from "../../../harness/record/types.ts";
import type { SystemRecord } from "../../../harness/rig/definition.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { disruptionOf } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Evidence } from "./evidence.ts";

type Identity = Pick<VerdictDocument, "schema" | "scenario" | "seed" | "bed" | "level" | "system">;

export function identityOf(plan: Plan): Identity {
  const { schema, scenario, seed, bed, topology } = plan;
  const { name, level = plan.level } = systemOf(topology);
  const system = topology.system === undefined ? {} : { system: { name } };
  return { schema, scenario, seed, bed, level, ...system };
}

function guestChecks(record: SystemRecord): readonly CheckResult[] {
  const guest = guestOf(record.spec);
  const { check, figures } = guardChecker(guest.name, () => ({
    check: { name: guest.name, verdict: "pass", why: "" } as const,
    checks: guest.check?.(record) ?? [],
  }));
  return figures?.checks ?? [check];
}

/** Adds the system's own checks to the built-in ones, and replaces those of the same name. */
export function withSystemChecks(
  common: readonly CheckResult[],
  { plan: { topology: spec, bed }, lines, events, vm }: Evidence,
  operations: readonly Operation[],
): Pick<VerdictDocument, "checks" | "system" | "unavailableByDesign"> {
  // They run once, on the whole record.
  if (vm !== undefined) return { checks: common };
  const system = systemOf(spec);
  const { name } = system;
  const record = { spec, lines, operations, events, isSimulated: isSimulated(bed), disruptionOf };
  const builtIn = [...common, ...guestChecks(record)];
  const { check, figures } = guardChecker(name, () => ({
    check: { name, verdict: "pass", why: "" } as const,
    findings: system.check?.(record),
  }));
  if (figures === null) return { checks: [...builtIn, check] };
  if (figures.findings === undefined) return { checks: builtIn };
  const { checks, unavailableByDesign = [], ...facts } = figures.findings;
  const kept = builtIn.filter((one) => !checks.some((own) => own.name === one.name));
  const outages = unavailableByDesign.length === 0 ? {} : { unavailableByDesign };
  return { checks: [...kept, ...checks], system: { name, ...facts }, ...outages };
}

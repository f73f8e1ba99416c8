/** The part of a verdict that depends on the system under test. */
import type { Operation } from "../../../harness/check/operations.ts";
import { guardChecker } from "../../../harness/check/verdict.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import type { CheckResult, VerdictDocument } from "../../../harness/record/types.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import type { Evidence } from "./evidence.ts";

type Identity = Pick<VerdictDocument, "schema" | "scenario" | "seed" | "bed" | "level" | "system">;

export function identityOf(plan: Plan): Identity {
  const { schema, scenario, seed, bed, topology } = plan;
  const { name, level = plan.level } = systemOf(topology);
  const system = topology.system === undefined ? {} : { system: { name } };
  return { schema, scenario, seed, bed, level, ...system };
}

/** Adds the system's own checks to the built-in ones, and replaces those of the same name. */
export function withSystemChecks(
  builtIn: readonly CheckResult[],
  { plan: { topology: spec, bed }, lines, events, vm }: Evidence,
  operations: readonly Operation[],
): Pick<VerdictDocument, "checks" | "system"> {
  // They run once, on the whole record.
  if (vm !== undefined) return { checks: builtIn };
  const system = systemOf(spec);
  const { name } = system;
  const { check, figures } = guardChecker(name, () => ({
    check: { name, verdict: "pass", why: "" } as const,
    findings: system.check?.({ spec, lines, operations, events, isSimulated: isSimulated(bed) }),
  }));
  if (figures === null) return { checks: [...builtIn, check] };
  if (figures.findings === undefined) return { checks: builtIn };
  const { checks, ...facts } = figures.findings;
  const kept = builtIn.filter((one) => !checks.some((own) => own.name === one.name));
  return { checks: [...kept, ...checks], system: { name, ...facts } };
}

/** Asks the definitions of a plan's system, guest and workload for all that the judge needs. */
import { createHash } from "node:crypto";
import { guestAtLevel, guestOf } from "../../harness/guests/registry.ts";
import { canonicalJson } from "../../harness/record/json.ts";
import { timingOf } from "../../harness/rig/sites.ts";
import { isModulePath } from "../../harness/support/user-module.ts";
import { failoverMsOf, operationsOfSystem, systemOf } from "../../harness/systems/registry.ts";
import { vmsOf } from "../../harness/vm/vms.ts";
import { findWorkload } from "../../harness/workload/registry.ts";
import { traitsOf } from "../../harness/workload/traits.ts";
import type { Plan } from "../plan/plan.ts";
import { withInterruptions } from "./failovers.ts";
import { patienceUs } from "./steps/spans.ts";
import { type Evidence, evidenceOf, type Seen } from "./verdict/evidence.ts";
import type { Judged } from "./verdict/facts.ts";
import { judge } from "./verdict/judge.ts";
import type { OwnCheckers, Setup } from "./verdict/setup.ts";

/** Random faults on an adapter's system or a compose file. */
export function isRandomOnServer({ swarm, topology }: Plan): boolean {
  return swarm && systemOf(topology).servers !== undefined;
}

export function planDigestOf({ topology, workload, swarm, isDeadlineGiven }: Plan): string {
  const fields = canonicalJson([topology, workload.name, swarm, isDeadlineGiven === true]);
  return createHash("sha256").update(fields).digest("hex").slice(0, 12);
}

export function setupOf(plan: Plan): Setup {
  const { topology: spec } = plan;
  const system = systemOf(spec);
  const guest = guestAtLevel(spec);
  const { data, replacesProbe } = traitsOf(plan.workload.name);
  return {
    schema: plan.schema,
    planDigest: planDigestOf(plan),
    system: system.name,
    level: system.level ?? null,
    topology: { ...system.topology(spec), quorumSite: spec.quorumSite },
    vms: [...vmsOf(spec)],
    hostsVms: system.vms !== undefined,
    isServer: system.servers !== undefined,
    isRandomOnServer: isRandomOnServer(plan),
    canWrite: operationsOfSystem(spec)?.includes("write") ?? true,
    failureTimeoutMs: timingOf(spec).silence,
    failoverMs: failoverMsOf(spec),
    startMs: patienceUs(plan) / 1_000 - plan.deadlineMs,
    guest: guest.name,
    isEmulated: guest.isEmulated === true && guest.hasApplication === true,
    data,
    hasApplication: replacesProbe,
  };
}

export function checkersOf({ topology, workload }: Plan): OwnCheckers {
  const system = systemOf(topology);
  const { workload: name = "reference" } = workload.spec;
  return {
    system: (record) => system.check?.(record),
    safetyChecks: system.safetyChecks ?? [],
    vm: (record) => system.vms?.check?.(record),
    guest: (record) => guestOf(topology).check?.(record) ?? [],
    // A user's checkers have run already, and their results are events.
    workload: isModulePath(name) ? [] : (findWorkload(name)?.checkers ?? []),
  };
}

export function evidenceOfRun(plan: Plan, { lines, events }: Seen): Evidence {
  return evidenceOf({ plan, setup: setupOf(plan), lines, events });
}

export function judgeRun(plan: Plan, seen: Seen): Judged {
  const evidence = evidenceOfRun(plan, seen);
  return withInterruptions(judge(evidence, checkersOf(plan)), evidence);
}

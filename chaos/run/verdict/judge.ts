/** Computes a run's verdict: every checker of the registry, for each VM. */
import { composeVerdict, runGuarded, splitSkipped } from "../../../harness/check/verdict.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import { judgeByVm } from "./by-vm.ts";
import type { Evidence } from "./evidence.ts";
import { factsOf, type Judged } from "./facts.ts";
import { checkersFor, gatesOf } from "./registry.ts";
import { checkSystem } from "./system.ts";

export function judge(evidence: Evidence): Judged {
  const judged = judgeByVm(evidence, judgeOneVm);
  return { ...judged, ...splitSkipped(judged.checks) };
}

function judgeOneVm(evidence: Evidence): Judged {
  const facts = factsOf(evidence);
  const { checks: ofSystem, ...system } = checkSystem(evidence, facts.operations);
  const checks: CheckResult[] = [];
  for (const it of checkersFor(facts))
    checks.push(...runGuarded(it.name, () => it.check({ ...facts, ofSystem, earlier: checks })));
  const gates = gatesOf(facts, checks);
  return {
    ...system,
    ...facts.figures,
    ...(gates.length === 0 ? {} : { gates }),
    verdict: composeVerdict(checks),
    checks,
  };
}

/** Scripted verdicts for the cells of a service table. */
import { NOTHING_JUDGED } from "../../../../chaos/run/verdict/facts.ts";
import type { CheckResult, VerdictDocument } from "../../../../harness/record/types.ts";

const OUTCOMES = {
  pass: [],
  idle: [{ name: "exercised", verdict: "unknown", why: "not exercised" }],
  lost: [{ name: "durability", verdict: "fail", why: "270 of 617 lost" }],
  down: [{ name: "stability", verdict: "fail", why: "db keeps crashing" }],
  starved: [{ name: "recovery", verdict: "unknown", why: "the service did not recover" }],
  unproven: [{ name: "faults", verdict: "unknown", why: "no delay was observed" }],
  cold: [{ name: "baseline", verdict: "unknown", why: "too few probes succeeded" }],
  stalled: [{ name: "durability", verdict: "fail", code: "writes-stalled", why: "" }],
  unread: [{ name: "reads", verdict: "fail", why: "the read still fails" }],
  twice: [{ name: "duplicates", verdict: "fail", why: "3 writes were applied twice" }],
  overloaded: [],
  broken: [],
  "no disk": [],
  crashed: [],
} as const satisfies Record<string, readonly CheckResult[]>;
export type Outcome = keyof typeof OUTCOMES;

export function verdictOf(scenario: string, outcome: Outcome): VerdictDocument {
  const calls = [{ from: "clients-a", to: "<db>", isExercised: true, roundTrips: 2 }];
  const tested = { exercised: ["crash-host of db"], checked: ["lost writes"], summary: "" };
  const checks: readonly CheckResult[] = OUTCOMES[outcome];
  const crash = { service: "app", count: 2, status: 1, lines: ["Error: <gone>"] };
  const crashes = outcome === "crashed" ? [crash] : [];
  const code = outcome === "no disk" ? "NO_VOLUME_DISK" : "NO_DOCKER";
  return {
    ...NOTHING_JUDGED,
    conditions: null,
    ...{ schema: 2, scenario, seed: 1, bed: "containers", level: 0, proxy: "", commit: "c" },
    verdict:
      outcome === "broken" || outcome === "no disk" ? "broken" : (checks[0]?.verdict ?? "pass"),
    checks: [...checks, { name: "convergence", verdict: "pass", why: "" }],
    lost: { acknowledged: outcome === "lost" || outcome === "stalled" ? 270 : 0, oldestMs: null },
    system: { name: "shop", calls, failures: [{ status: "502", count: 1_118 }], crashes },
    ...(outcome === "pass" ? { tested } : {}),
    ...(outcome === "starved" ? { starved: "the machine was starved" } : {}),
    ...(outcome === "overloaded" ? { overload: "client timers fired late" } : {}),
    ...(outcome === "cold" ? {} : { rate: 4 }),
    replay: `npx --no-install faultline run ${scenario} --system c.yml`,
    broken: /broken|no disk/.test(outcome)
      ? { code, message: "no engine", hint: "Use sudo." }
      : null,
  };
}

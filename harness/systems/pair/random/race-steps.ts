/**
 * Targeted faults for races that last only milliseconds and need a healthy pair. Randomly timed
 * faults miss these windows in hundreds of plans. families.ts uses `aimed` as one kind of fault in
 * a random plan.
 */

import type { PlanDraws } from "../../../workload/random/plan-draws.ts";
import type { DrawnStep, Episode } from "./episode.ts";

export const aimed = (draws: PlanDraws): Episode =>
  undisturbed(draws, draws.chance(500) ? lateGrant(draws) : crashWhileIdle(draws));

/**
 * Wraps the steps in two host restarts. The steps and the last restart each wait until the pair is
 * redundant (`duplex`).
 */
function undisturbed(draws: PlanDraws, steps: Episode["steps"]): Episode {
  const crash = (): DrawnStep => ({
    fault: "restart-host",
    on: draws.pick(["active", "standby"]),
    forMs: draws.between(10, 400),
  });
  const duplex = (): DrawnStep => ({ after: "duplex", plusMs: draws.between(0, 200) });
  return {
    steps: [
      { afterMs: 0, step: crash() },
      ...steps.map((part, index) => (index === 0 ? { ...part, when: duplex() } : part)),
      { afterMs: 0, step: crash(), when: duplex() },
    ],
  };
}

/**
 * Host b dies, and host a claims: it asks the quorum service to go standalone. Host b returns over
 * a slow link while the grant is still in flight. Until the handshake completes, only the
 * cancellation of the claim stops host a from accepting that grant. Only the host whose name sorts
 * first cancels its claim that early.
 */
function lateGrant(draws: PlanDraws): Episode["steps"] {
  const latencyMs = draws.between(20, 60);
  const forMs = draws.between(10, 200);
  const far = { fault: "delay-link", on: "a", forMs: 2_000 };
  const lateMs = forMs + draws.between(3 * latencyMs, 5 * latencyMs);
  return [
    { afterMs: 0, step: { ...far, channels: ["alink", "mgmt"], way: "both", latencyMs } },
    { afterMs: 0, step: { ...far, channels: ["quorum"], way: "in", latencyMs: lateMs } },
    { afterMs: 0, step: { fault: "restart-host", on: "b", forMs } },
  ];
}

/**
 * Blocks client writes for as long as bits stay in the write-intent log (`intentWarm`). Each host
 * clears its bits at its own next check. One host dies just before that, so it returns with bits
 * for extents that its peer never marked dirty. Writes stay blocked until the peer has learnt of
 * those bits; otherwise it would mark the same extents itself.
 */
function crashWhileIdle(draws: PlanDraws): Episode["steps"] {
  const idle = { fault: "jam-link", on: "all", channels: ["lan"], forMs: 3_500 };
  const crash = { fault: "restart-host", on: draws.pick(["active", "standby"]) };
  const when = { after: "injected", plusMs: draws.between(1_000, 1_150) };
  return [
    { afterMs: 0, step: idle },
    { afterMs: 0, step: { ...crash, forMs: draws.between(50, 400) }, when },
  ];
}

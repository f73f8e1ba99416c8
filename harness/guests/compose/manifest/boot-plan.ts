/** The facts of a manifest that decide how its boot differs from a reboot under Docker. */
import { startsAfterReboot } from "../../../docker/restart-policy.ts";
import type { BootPlan } from "../../../record/members.ts";
import type { Launch, Manifest } from "./manifest.ts";

/** How long after a start Docker runs the member's first health check. 0 if it has none. */
export function firstCheckMsOf({ health }: Pick<Launch, "health">): number {
  if (health === undefined) return 0;
  return health.startPeriodMs > 0 ? health.startIntervalMs : health.intervalMs;
}

export function bootPlanOf({ members, boot = "compose" }: Manifest): BootPlan {
  return {
    order: boot,
    members: members.map((member) => ({
      name: member.name,
      isJob: member.job === "yes",
      startsAfterReboot: startsAfterReboot(member.restart),
      needs: member.needs,
      checkIntervalMs: firstCheckMsOf(member),
    })),
  };
}

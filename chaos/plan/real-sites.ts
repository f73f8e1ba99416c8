/**
 * Fits a plan, a scenario with its seed applied, to the user's own sites (the test bed `ssh`).
 * Plans that cannot run there are refused, including all random ones (`swarm`). The measured round
 * trips replace the scenario's distances.
 */
import { placeOf } from "../../harness/bed/ssh/layout.ts";
import { readSites } from "../../harness/bed/ssh/sites.ts";
import type { RoundTrips } from "../../harness/bed/ssh/survey.ts";
import { usesRealSites } from "../../harness/record/beds.ts";
import type { Geography } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { UsageError } from "../../harness/support/usage-error.ts";
import { systemOf } from "../../harness/systems/registry.ts";
import { faultOf } from "../faults/registry.ts";
import type { BedName } from "./choices.ts";
import type { Plan } from "./plan.ts";
import { refusalOf } from "./sites.ts";
import { nameOfStep } from "./steps.ts";

/**
 * The bed that `--bed` and `--ssh` ask for together.
 * @throws UsageError
 */
export function bedWith(ssh: string | undefined, bed: BedName | undefined): BedName | undefined {
  if (ssh === undefined) {
    if (!usesRealSites(bed)) return bed;
    throw new UsageError("bed ssh needs --ssh", "Example: --ssh b=ops@ams1,third=ops@par1");
  }
  readSites(ssh);
  if (bed === undefined || usesRealSites(bed)) return "ssh";
  throw new UsageError(`--ssh cannot be combined with --bed ${bed}`, "Give one of them.");
}

/** @throws HarnessError BAD_SCENARIO */
export function requireRunnableOnSites({ topology, steps, swarm }: Plan, ssh: string): void {
  const refuse = (why: string, hint = "Run it with --bed local or --bed sim."): never => {
    throw new HarnessError("BAD_SCENARIO", why, { hint });
  };
  if (swarm) refuse("random plans choose their own distances and edit disks, so --ssh runs none");
  if (topology.dr !== undefined) refuse("--ssh has no recovery site (dr)");
  const fault = steps.map(nameOfStep).find((name) => faultOf(name)?.editsFiles === true);
  if (fault !== undefined)
    refuse(`${fault} edits a node's files, which --ssh leaves at their site`);
  const nodes = systemOf(topology).topology(topology);
  const needsThird = nodes.services.some((service) => placeOf(service, nodes) === "third");
  if (needsThird && !readSites(ssh).some(({ name }) => name === "third"))
    refuse("the quorum service needs a third site", "Add third=<user@host> to --ssh.");
}

/** @throws HarnessError BAD_SCENARIO if the plan's own timeouts are too short for the sites */
export function onSites(plan: Plan, roundTrips: RoundTrips): Plan {
  const topology = { ...plan.topology, ...geographyOf(roundTrips, plan.topology) };
  const why = refusalOf(topology);
  if (why === null) return { ...plan, topology };
  throw new HarnessError("BAD_SCENARIO", `on these sites, ${why}`, {
    hint: "Leave the timeouts out of the scenario, so that they follow the round trip.",
  });
}

/** Timeouts that the user chose stay as they are. */
export function geographyOf(
  { medianMs, p99Ms, quorumMs }: RoundTrips,
  chosen: { readonly [Field in "assumedRtt" | "failureTimeout" | "lease"]?: unknown },
): Pick<Geography, "linkDelayMs" | "quorumRtt" | "assumedRtt"> {
  const isChosen = (chosen.assumedRtt ?? chosen.failureTimeout ?? chosen.lease) !== undefined;
  return {
    linkDelayMs: medianMs / 2,
    ...(quorumMs !== undefined && { quorumRtt: quorumMs }),
    ...(!isChosen && { assumedRtt: p99Ms }),
  };
}

/** Opens the campaign that a `sim` command names, and summarises it for the reporters. */

import { join, resolve } from "node:path";
import type { CampaignState } from "../../../harness/record/campaign-file.ts";
import { commitOf } from "../../../harness/record/origin.ts";
import type { ProfileName } from "../../../harness/rig/profiles.ts";
import { guestOf } from "../../../harness/systems/vm/guests/registry.ts";
import { workloadOf } from "../../../harness/workload/registry.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import type { Level } from "../../plan/system.ts";
import { Campaign } from "./campaign.ts";
import { coverageProblems } from "./coverage.ts";
import type { ReportOptions } from "./reporters.ts";
import { campaignRuns } from "./run-campaign.ts";
import { prepareRuns, type RunsAsked } from "./scenario-runs.ts";
import { shardOfSeeds } from "./shard.ts";
import { storedEntry } from "./stored-entry.ts";
import { hashOf } from "./summary-file.ts";
import type { Place, SeedRange } from "./types.ts";

export interface CampaignRequest extends ReportOptions {
  readonly seeds: SeedRange;
  readonly profile: ProfileName | "pool";
  readonly level: Level;
  /** As `loadGuest` returned it. */
  readonly guest?: string | undefined;
  readonly workload?: string | undefined;
  readonly resume: boolean;
  /** Every coverage point must be reached, however few seeds there are. */
  readonly requireMarks: boolean;
}

/** @throws UsageError if the profile lacks the level, or there is nothing to resume */
export function openCampaign(
  request: CampaignRequest,
  place: Place & { readonly packageRoot: string },
): { readonly campaign: Campaign; readonly asked: RunsAsked; readonly seeds: SeedRange } {
  const { profile, level, guest, workload, out, resume: isResumed } = request;
  const seeds = shardOfSeeds(request.seeds, request.shard);
  const commit = commitOf(place.packageRoot);
  const variant = [
    level === 2 ? undefined : `level${level}`,
    guest === undefined ? undefined : guestOf({ guest }).name,
    workload === undefined ? undefined : workloadOf(workload).name,
  ].filter((word) => word !== undefined);
  const words = [profile, ...variant, seeds.first, seeds.last];
  const file = join(resolve(place.cwd, out), "sim", `${words.join("-")}.json`);
  const asked = campaignRuns({ profile, level, guest, workload, out, commit });
  // Refuses a level, guest or workload that does not fit, before a worker would.
  prepareRuns(asked, place).planFor(seeds.first);
  return {
    campaign: Campaign.open({ file, profile, level, guest, workload, seeds, commit, isResumed }),
    asked,
    seeds,
  };
}

export function campaignSummary(
  state: CampaignState,
  options: CampaignRequest,
  isInterrupted: boolean,
): RunSummary {
  const { seeds, profile, level, shard, requireMarks } = options;
  const campaign = { parts: [state], requireMarks };
  const variant = [state.guest, state.workload].filter((word) => word !== undefined);
  const batch = hashOf([seeds, profile, level, requireMarks, ...variant]);
  return summarizeResults({
    command: "sim",
    commit: state.commit,
    runs: state.failures.flatMap(({ record }) => storedEntry(record) ?? []),
    campaign,
    problems: [
      ...(isInterrupted ? [`interrupted after ${state.done} seeds`] : []),
      ...(shard === undefined ? coverageProblems(campaign) : []),
    ],
    shard: shard === undefined ? null : { ...shard, batch },
  });
}

/** Runs a campaign's seeds on worker threads until they are done, time is up or one fails. */
import type { CampaignFailure } from "../../../harness/record/campaign-file.ts";
import type { Campaign } from "./campaign.ts";
import { drain, openJobs } from "./jobs.ts";
import type { RunsAsked } from "./scenario-runs.ts";
import type { Place } from "./types.ts";

/** The most work that a killed campaign can lose. */
const SAVE_EVERY_MS = 5_000;

export interface CampaignOptions {
  readonly asked: RunsAsked;
  readonly jobs: number;
  /** No seed starts after this time. */
  readonly minutes?: number | undefined;
  readonly keepGoing: boolean;
  readonly onFailure: (failure: CampaignFailure) => void;
}

/** How a campaign runs each seed, here or on a queue's worker. */
export function campaignRuns({
  profile,
  level,
  ...rest
}: Pick<RunsAsked, "level" | "guest" | "workload" | "out" | "commit"> & {
  readonly profile: string;
}): RunsAsked {
  return {
    ...rest,
    level: level === 2 ? undefined : level,
    name: `swarm/${profile}`,
    isLean: true,
  };
}

export async function runCampaign(
  campaign: Campaign,
  { asked, jobs, minutes = Number.POSITIVE_INFINITY, keepGoing, onFailure }: CampaignOptions,
  place: Place,
): Promise<void> {
  const until = performance.now() + minutes * 60_000;
  const threads = openJobs(jobs, place);
  const saving = setInterval(() => campaign.save(), SAVE_EVERY_MS);
  try {
    await drain(threads.runners, async (run) => {
      const began = performance.now();
      const seed = place.signal.aborted || began >= until ? null : campaign.take();
      if (seed === null) return false;
      const outcome = await run(asked, seed);
      if (outcome.isInterrupted) return false;
      const failure = campaign.add(seed, outcome, performance.now() - began);
      if (failure !== null) onFailure(failure);
      return failure === null || keepGoing;
    });
  } finally {
    clearInterval(saving);
    await threads.close();
    campaign.save();
  }
}

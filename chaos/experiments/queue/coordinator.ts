/**
 * Runs a campaign (one scenario for many seeds) on the workers of a BullMQ queue. Each job is a
 * range of seeds. A range may run twice when a worker is lost, but each seed is counted once,
 * because only the campaign's own file records which seeds are done.
 */
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import * as v from "valibot";
import { unpackFiles } from "../../../harness/bed/compose/packed-files.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { Campaign } from "../../uses/ci/campaign.ts";
import type { CampaignOptions } from "../../uses/ci/run-campaign.ts";
import type { Place, SeedRange } from "../../uses/ci/types.ts";
import { Fleet, PATIENCE_MS } from "./fleet.ts";
import { type Finished, JobQueue, type QueuedJob } from "./job-queue.ts";
import { laneOfProfile } from "./lanes.ts";
import { rangesOf, resultsSchema, type SeedResult, seedsIn } from "./messages.ts";
import { HEARTBEAT_MS, POLL_MS, QueueServer } from "./server.ts";

export interface QueuedOptions extends CampaignOptions {
  readonly queue: string;
  /** How long to wait without any worker. Default: five minutes. */
  readonly patienceMs?: number;
  readonly onProgress: (line: string) => void;
}

interface RangeJob extends QueuedJob {
  readonly range: SeedRange;
}

/**
 * @returns the most threads that worked at once
 * @throws HarnessError NO_QUEUE, WORKER_FAILED
 */
export async function runQueued(
  campaign: Campaign,
  options: QueuedOptions,
  place: Place,
): Promise<number> {
  const server = await QueueServer.connect(options.queue, { role: "campaign", threads: 0 });
  try {
    const fleet = new Fleet(server.build, options.onProgress);
    // This also proves that the server accepts writes, before an earlier campaign file is replaced.
    fleet.update(await server.reply(server.heartbeat()), [laneOfProfile(campaign.state().profile)]);
    campaign.save();
    await coordinate(campaign, { server, fleet }, options, place);
    campaign.save();
    return fleet.peakThreads;
  } finally {
    await server.close();
  }
}

async function coordinate(
  campaign: Campaign,
  { server, fleet }: { server: QueueServer; fleet: Fleet },
  options: QueuedOptions,
  { cwd, signal }: Place,
): Promise<void> {
  const { asked, timeLimit = Infinity, patienceMs = PATIENCE_MS, keepGoing = true } = options;
  const lane = laneOfProfile(campaign.state().profile);
  const queue = new JobQueue<RangeJob>(server, lane);
  const take = unfinishedJobs(campaign, campaignId(campaign, options.resume === true));
  let stopAt = performance.now() + timeLimit;
  let heartbeatAt = performance.now();
  const store = (results: readonly SeedResult[]): void => {
    for (const result of results.filter(({ seed }) => !campaign.has(seed))) {
      const folder = saveRecord(result, resolve(cwd, asked.out), asked.name);
      const failure = campaign.add(result.seed, { ...result, folder }, result.busyMs);
      if (failure !== null) options.onFailure(failure);
      if (failure !== null && !keepGoing) stopAt = 0;
    }
    campaign.save();
  };
  for (; ; await pause(POLL_MS)) {
    await collect(queue, store);
    const isAbandoned = fleet.emptyMs > patienceMs;
    const isStopping = signal.aborted || isAbandoned || performance.now() >= stopAt;
    if (isStopping) await queue.withdraw();
    else await queue.add(take(queue.roomFor(fleet.threads)));
    if (signal.aborted) return;
    // A campaign that ran out of time without any worker has tested nothing, and must not pass.
    if (isAbandoned || (isStopping && fleet.threads + campaign.state().done === 0)) {
      throw new HarnessError("WORKER_FAILED", `no worker of build ${server.build} is connected`, {
        hint: "Start faultline worker --queue <url>, then continue with --resume.",
      });
    }
    if (queue.size === 0 || (isStopping && fleet.threads === 0)) return;
    if (performance.now() - heartbeatAt < HEARTBEAT_MS) continue;
    heartbeatAt = performance.now();
    fleet.update(await server.reply(server.heartbeat()), [lane]);
    if (!isStopping) await queue.restore();
  }
}

/** @throws HarnessError WORKER_FAILED, once the failed job is removed so that a resume repeats it */
async function collect(
  queue: JobQueue<RangeJob>,
  store: (results: readonly SeedResult[]) => void,
): Promise<void> {
  const failed: Finished<RangeJob>[] = [];
  await queue.collect((finished) => {
    const results = finished.flatMap((one) => {
      const { success, output } = v.safeParse(resultsSchema, one.value);
      const seeds = success ? output.map(({ seed }) => seed) : [];
      if (success && seeds.join() === seedsIn(one.job.range).join()) return output;
      failed.push(one);
      return [];
    });
    store(results);
  });
  const [one] = failed;
  if (one === undefined) return;
  const { first, last } = one.job.range;
  throw new HarnessError("WORKER_FAILED", `seeds ${first}..${last}: ${one.why}`, {
    hint: "Read the workers' output, then continue with --resume.",
  });
}

/** Returns a function that takes up to `count` further jobs. */
function unfinishedJobs(campaign: Campaign, id: string): (count: number) => readonly RangeJob[] {
  const { profile, level, guest, workload, commit } = campaign.state();
  const ranges = rangesOf(campaign.state());
  return (count) => {
    const taken: RangeJob[] = [];
    while (taken.length < count) {
      const { value: range } = ranges.next();
      if (range === undefined) break;
      if (seedsIn(range).every((seed) => campaign.has(seed))) continue;
      const name = `swarm/${profile}, seeds ${range.first}..${range.last}`;
      const data = { profile, level, guest, workload, commit, ...range };
      taken.push({ id: `${id}-${range.first}`, name, data, range });
    }
    return taken;
  };
}

/** Stored beside the campaign, so that `--resume` collects what workers finished meanwhile. */
function campaignId({ file }: Campaign, isResumed: boolean): string {
  const path = `${file}.queue`;
  const stored = isResumed && existsSync(path) ? readFileSync(path, "utf8") : "";
  if (/^[0-9a-f-]{36}$/.test(stored)) return stored;
  const id = randomUUID();
  writeFileSync(path, id);
  return id;
}

function saveRecord({ seed, files }: SeedResult, root: string, scenario: string): string {
  if (files.length === 0) return "";
  const { path } = createRunFolder({ root, startedAt: new Date(), scenario, seed });
  unpackFiles(files, path);
  return path;
}

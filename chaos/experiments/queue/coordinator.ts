/**
 * Runs a campaign on the workers of a queue. A range may run twice when a worker is lost, but each
 * seed is counted once, because only the campaign's own file says which seeds are done.
 */
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { unpackFiles } from "../../../harness/bed/compose/packed-files.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { Campaign } from "../batch/campaign.ts";
import type { CampaignOptions } from "../batch/run-campaign.ts";
import type { Place, SeedRange } from "../batch/types.ts";
import { Fleet } from "./fleet.ts";
import { rangesOf, type SeedResult, seedsIn } from "./messages.ts";
import { RangeQueue } from "./range-queue.ts";
import { HEARTBEAT_MS, QueueServer } from "./server.ts";

export interface QueuedOptions extends Omit<CampaignOptions, "jobs"> {
  readonly queue: string;
  readonly resume: boolean;
  /** How long to wait without any worker. Default: five minutes. */
  readonly patienceMs?: number;
  readonly onProgress: (line: string) => void;
}

const POLL_MS = 100;
/** Only a window of the campaign is queued, so campaigns take turns and a dead one drains soon. */
const WINDOW = { min: 16, perThread: 4 };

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
    fleet.update(await server.reply(server.heartbeat()));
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
  const { asked, minutes = Infinity, patienceMs = 300_000, keepGoing } = options;
  const queue = new RangeQueue(server, campaignId(campaign, options.resume), campaign.state());
  const take = unfinishedRanges(campaign);
  let stopAt = performance.now() + minutes * 60_000;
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
    await queue.collect(store);
    const isAbandoned = fleet.emptyMs > patienceMs;
    const isStopping = signal.aborted || isAbandoned || performance.now() >= stopAt;
    if (isStopping) await queue.withdraw();
    else await queue.add(take(Math.max(WINDOW.min, WINDOW.perThread * fleet.threads) - queue.size));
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
    fleet.update(await server.reply(server.heartbeat()));
    if (!isStopping) await queue.restore();
  }
}

/** Returns a function that takes up to `count` further ranges. */
function unfinishedRanges(campaign: Campaign): (count: number) => readonly SeedRange[] {
  const ranges = rangesOf(campaign.state());
  return (count) => {
    const taken: SeedRange[] = [];
    while (taken.length < count) {
      const { value: range } = ranges.next();
      if (range === undefined) break;
      if (!seedsIn(range).every((seed) => campaign.has(seed))) taken.push(range);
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

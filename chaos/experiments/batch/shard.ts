/** Splits a batch so that every run belongs to exactly one shard. */
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Shard } from "../../../reports/ci/summary.ts";
import type { SeedRange } from "./types.ts";

/** Deals the runs in turn, which spreads a slow scenario's seeds over all shards. */
export function shardOfRuns<Run>(runs: readonly Run[], shard: Shard | undefined): readonly Run[] {
  if (shard === undefined) return runs;
  refuseEmptyShards(runs.length, shard);
  return runs.filter((_, position) => position % shard.count === shard.index - 1);
}

/** A contiguous part of the range, so that a shard can be resumed like any campaign. */
export function shardOfSeeds(seeds: SeedRange, shard: Shard | undefined): SeedRange {
  if (shard === undefined) return seeds;
  const total = seeds.last - seeds.first + 1;
  refuseEmptyShards(total, shard);
  const boundary = (index: number): number =>
    seeds.first + Math.floor((total * index) / shard.count);
  return { first: boundary(shard.index - 1), last: boundary(shard.index) - 1 };
}

function refuseEmptyShards(runs: number, { count }: Shard): void {
  if (runs >= count) return;
  throw new UsageError(
    `there are more shards (${count}) than runs (${runs})`,
    "Use fewer shards, or add scenarios or --seeds.",
  );
}
